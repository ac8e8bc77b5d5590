/** Who has made an ended call, and its steps. */
import { read } from '../../api/request.ts';
import type { InstanceEvent, Task } from '../../api/shapes.ts';
import { duration } from '../../parts/wording.ts';
import { useFetched } from '../../state/fetched.ts';
import { unlessRefused } from '../run/run-loader.ts';
import { taskHref, titleOf } from '../tasks/task-link.ts';

type Step = NonNullable<InstanceEvent['steps']>[number];

const statusTexts: Readonly<Record<Step['status'], string>> = {
  done: '',
  failed: 'failed',
  timedOut: 'timed out',
  unfinished: 'unfinished',
};

export function CallTrace({ of }: { readonly of: InstanceEvent }) {
  const { sender, caller, steps, has_more_steps: hasMore } = of;
  if ((sender ?? caller ?? steps) === undefined) return null;
  return (
    <dl class="trace">
      {sender !== undefined && (
        <>
          <dt>From</dt>
          <dd>
            <Sender id={sender} />
          </dd>
        </>
      )}
      {caller !== undefined && (
        <>
          <dt>Caller</dt>
          <dd>
            <code>{JSON.stringify(caller)}</code>
          </dd>
        </>
      )}
      {steps !== undefined && (
        <>
          <dt>Steps</dt>
          <dd>
            {steps.map((step, index) => (
              <>
                {index > 0 && ' · '}
                <EndedStep of={step} />
              </>
            ))}
            {hasMore === true && <span class="dim"> · others were not kept</span>}
          </dd>
        </>
      )}
    </dl>
  );
}

function EndedStep({ of: { name, status, took_ms: ms } }: { readonly of: Step }) {
  const remarks = [statusTexts[status], ms === null ? '' : duration(ms)].filter((each) => each !== '');
  return (
    <span class="step">
      <bdi>{name}</bdi>{' '}
      <span class={status === 'failed' || status === 'timedOut' ? 'bad' : 'dim'}>
        {remarks.join(' after ')}
      </span>
    </span>
  );
}

/** A sender often goes long before its call leaves the history. That answer is final, so it is not asked for again. */
async function readIfKept(...request: Parameters<typeof read>): Promise<{ readonly task: Task | null }> {
  return { task: await read<Task>(...request).catch(unlessRefused) };
}

function Sender({ id }: { readonly id: string }) {
  const { task } =
    useFetched(`tasks/${id}`, { exact: true, previews: true }, { isConstant: true, reader: readIfKept })
      .data ?? {};
  if (task === null) return <>task {id}, which is no longer kept</>;
  return (
    <a class="accent" href={taskHref(id)}>
      {task === undefined ? id : titleOf(task)}
    </a>
  );
}
