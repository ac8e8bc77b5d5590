/** A tool without `execute`, whose result a page gives with `addToolOutput`. The task waits for it as it does for an approval. */
import { asSchema, type FlexibleSchema } from 'ai';
import type { TaskContext } from '../sdk/tasks/handler.ts';
import { digestOf } from '../wire/encoding/digest.ts';
import { anyMessage } from './conditions.ts';
import { fits, shown } from './ui-chunks.ts';
import { libraryStep } from '../sdk/steps/library.ts';

export interface PageToolCall {
  /** Begins the names of its step and its wait. */
  readonly name: string;
  readonly toolCallId: string;
  readonly abortSignal?: AbortSignal | undefined;
}

/** Throws what the model is to see as the tool's error. */
export async function runInPage(
  { step, write, receive }: TaskContext,
  { outputSchema }: { readonly outputSchema?: FlexibleSchema },
  input: unknown,
  { name, toolCallId, abortSignal: signal }: PageToolCall,
): Promise<unknown> {
  if (!fits(JSON.stringify(input ?? null))) throw new Error('The input is too large for a tool in the page.');
  // The page runs the tool at this chunk, and not at the model's call, which a crash could still withdraw.
  const type = await step(
    `${name}/output request`,
    ({ key }) => {
      const data = { type: `tool-output:${digestOf(key)}`, toolCallId, input: shown(input) };
      write({ type: 'data-tool-request', transient: true, data });
      return data.type;
    },
    libraryStep(),
  );
  const message = await receive(`${name}/output`, { type, signal, schema: anyMessage });
  const { output, errorText } = message as { readonly output?: unknown; readonly errorText?: unknown };
  if (typeof errorText === 'string') throw new Error(errorText);
  const checked = outputSchema === undefined ? undefined : await asSchema(outputSchema).validate?.(output);
  if (checked?.success === false) throw new Error(`The page's result is invalid: ${checked.error.message}`);
  return checked === undefined ? output : checked.value;
}
