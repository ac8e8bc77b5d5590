/** A failed task's error, with its causes and stack. */
import type { ComponentChildren } from 'preact';
import type { Task } from '../../api/shapes.ts';
import { Sentence } from '../../parts/sentence.tsx';

export function Failure({
  error,
  task,
  isExpanded = false,
  hasAdvice = true,
  children,
}: {
  readonly error: Task['error'];
  /** Adds the step that threw, and advice on a retry. */
  readonly task?: Task;
  readonly isExpanded?: boolean;
  readonly hasAdvice?: boolean;
  /** What can be done about it. */
  readonly children?: ComponentChildren;
}) {
  if (error === undefined) return null;
  const { causes = [], stack } = error;
  const step = task?.attempts.at(-1)?.blame?.step;
  return (
    <section class="region">
      <header>
        <h2>{step === undefined ? 'Error' : `Error in step ${step}`}</h2>
        <span>{nameOf(error)}</span>
      </header>
      <p class="bad message">{error.message}</p>
      {causes.length > 0 && (
        <ol class="causes">
          {causes.map((cause, index) => (
            <li key={index}>
              Caused by: {cause.message} <span class="dim">{nameOf(cause)}</span>
            </li>
          ))}
        </ol>
      )}
      {stack !== undefined && (
        <details open={isExpanded}>
          <summary>Stack trace</summary>
          <pre tabIndex={0}>{stack}</pre>
        </details>
      )}
      {hasAdvice && task?.retry_advice !== undefined && (
        <p class="dim">
          <b>Retry:</b> <Sentence text={task.retry_advice.text} />
        </p>
      )}
      {children}
    </section>
  );
}

/** `TypeError, E_TIMEOUT` */
export function nameOf({ name, code }: { readonly name?: string; readonly code?: string }): string {
  return [name, code].filter((each) => each !== undefined).join(', ');
}
