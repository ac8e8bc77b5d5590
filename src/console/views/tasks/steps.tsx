/** A workflow's steps, each with a bar on a common time axis. Opening one loads its whole value. */
import { useState } from 'preact/hooks';
import { stepsOf, type WorkflowStep } from '../../../domain/workflows/workflow-outline.ts';
import type { Task, Workflow } from '../../api/shapes.ts';
import { Icon, type Glyph } from '../../parts/icon.tsx';
import { Json } from '../../parts/json.tsx';
import { clock, count, duration } from '../../parts/wording.ts';
import { useFetched } from '../../state/fetched.ts';
import { shownAt } from '../../state/shown.ts';
import { RetryFrom } from './repairs.tsx';

const SHOWN = 20;

const glyphs: Readonly<Record<WorkflowStep['state'], Glyph>> = {
  done: 'completed',
  failed: 'failed',
  waiting: 'suspended',
  woken: 'running',
  unfinished: 'cancelled',
};

export function Steps({ task, saved }: { readonly task: Task; readonly saved: Workflow['saved'] }) {
  const [isWhole, setWhole] = useState(false);
  const now = shownAt.value;
  const values = saved.map((each) => ({
    ...each,
    tookMs: each.took_ms,
    startedAt: each.started_at,
    endedAt: each.ended_at,
  }));
  const all = stepsOf(values, { status: task.status, endedAt: task.ended_at }, now);
  if (all.length === 0) return null;
  const steps = isWhole ? all : all.slice(-SHOWN);
  const from = Math.min(...steps.map(({ startedAt }) => startedAt));
  const to = Math.max(from + 1, ...steps.map(({ startedAt, tookMs }) => startedAt + (tookMs ?? 0)));
  return (
    <section class="region" aria-label="Steps">
      <header>
        <h2>Steps</h2>
        <span>
          {duration(to - from)} from {clock(from, now)}
        </span>
      </header>
      {steps.length < all.length && (
        <button class="inline" onClick={() => setWhole(true)}>
          Show {count(all.length - steps.length)} earlier
        </button>
      )}
      <ol class="workflow-steps">
        {steps.map((step) => (
          <Row key={step.name} task={task} step={step} from={from} spanMs={to - from} />
        ))}
      </ol>
    </section>
  );
}

interface RowProps {
  readonly task: Task;
  readonly step: WorkflowStep;
  readonly from: number;
  readonly spanMs: number;
}

function Row({ task, step, from, spanMs }: RowProps) {
  const [isOpen, setOpen] = useState(false);
  const { name, kind, isWait, state, startedAt, tookMs, summary } = step;
  const percent = (ms: number): string => `${(100 * ms) / spanMs}%`;
  const bar = { marginLeft: percent(startedAt - from), width: percent(tookMs ?? 0) };
  return (
    <li>
      <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
        <summary>
          <Icon
            of={glyphs[state]}
            tone={state === 'done' ? 'dim' : state === 'failed' ? 'bad' : ''}
            label={state}
          />
          <span class="what" title={name}>
            <b>{name}</b> <small>{[kind, summary].filter((each) => each !== '').join(' · ')}</small>
          </span>
          <span class="lane">
            <i class={isWait ? 'waited' : ''} style={bar} />
          </span>
          <span class="took">{tookMs === null ? '' : duration(tookMs, true)}</span>
        </summary>
        {isOpen && <Value task={task} step={step} />}
      </details>
    </li>
  );
}

function Value({ task, step }: Pick<RowProps, 'task' | 'step'>) {
  const path = `tasks/${task.task_id}/workflow`;
  const { data, problem } = useFetched<Workflow>(path, { value: step.name });
  return (
    <div class="step-value">
      <p class="dim">
        {step.name} started at {clock(step.startedAt, shownAt.value)}
      </p>
      {data === null ? (
        (problem ?? '…')
      ) : (
        <Json value={data.saved[0]?.value ?? null} from={`${path}?value=${encodeURIComponent(step.name)}`} />
      )}
      <RetryFrom task={task} step={step} />
    </div>
  );
}
