/** The sections beside one instance of a user's statechart. */
import type { ComponentChildren } from 'preact';
import { messageLabel } from '../../../domain/workflows/workflow-outline.ts';
import type { Task, Workflow } from '../../api/shapes.ts';
import { Icon, type Glyph } from '../../parts/icon.tsx';
import { Json } from '../../parts/json.tsx';
import { clock, count, duration, plural } from '../../parts/wording.ts';
import { hrefOf } from '../../state/route.ts';
import { shownAt, time } from '../../state/shown.ts';
import type { Diagram } from './diagram.ts';
import { acceptedEvents, type ChildMachine, type Instance, type Timer } from './instance.ts';
import { labelOf, nextOf } from './lit.ts';
import { labelsOf, Moves, Section } from './machine-aside.tsx';
import { SendEvent } from './send-event.tsx';

interface Props {
  readonly diagram: Diagram;
  readonly task: Task | null;
  readonly workflow: Workflow;
  readonly instance: Instance;
  /** Its history. */
  readonly children: ComponentChildren;
}

/** Older children that have ended are on the page of its run. */
const ENDED_SHOWN = 3;
const MACHINES_SHOWN = 20;

const glyphs: Readonly<Record<string, Glyph>> = {
  open: 'ballot',
  approved: 'completed',
  completed: 'completed',
  running: 'running',
  assigned: 'running',
  failed: 'failed',
  rejected: 'failed',
  expired: 'failed',
  cancelled: 'cancelled',
  withdrawn: 'cancelled',
};

export function InstanceAside({ diagram, task, workflow, instance, children }: Props) {
  const { task_id: id, status, states, totals } = workflow;
  const isOpen = status !== 'completed' && status !== 'failed' && status !== 'cancelled';
  const { context, timers, moves, machines } = instance;
  const hasContext = typeof context === 'object' && context !== null && Object.keys(context).length > 0;
  const path = `tasks/${encodeURIComponent(id)}`;
  return (
    <>
      {status === 'failed' && (
        <Section title="Failed" extra={<a href={hrefOf({ view: 'tasks', id })}>Retry it in its task</a>}>
          <p class="bad">
            <Icon of="failed" /> {task?.error?.message}
          </p>
        </Section>
      )}
      {moves.length > 0 && <Moves diagram={diagram} of={moves} none="" title="Latest transitions" />}
      {children}
      {hasContext && (
        <Section title={time.value === 'past' ? 'Context' : 'Current context'}>
          <Json value={context} from={`${path}/workflow?value=machine`} width={36} />
        </Section>
      )}
      {isOpen && timers.length > 0 && <Timers {...{ diagram, states, timers }} />}
      {machines.length > 0 && <ChildMachines diagram={diagram} of={machines} />}
      {workflow.children.length > 0 && <Children of={workflow.children} />}
      {totals.messages > 0 && (
        <Section title="Unread events" extra={<span>{plural(totals.messages, 'event')}</span>}>
          <p class="dim">{workflow.messages.slice(0, 10).map(messageLabel).join(', ')}</p>
        </Section>
      )}
      {isOpen && time.value !== 'past' && (
        <SendEvent
          key={id}
          task={id}
          taskType={workflow.task_type}
          accepted={acceptedEvents(diagram, states)}
        />
      )}
    </>
  );
}

/** `in 59 min 12 s`, or `due` while no agent has taken the timer yet. */
export function timeLeft({ at }: Timer): string {
  return at > shownAt.value ? `in ${duration(at - shownAt.value)}` : 'due';
}

function Timers(props: {
  readonly diagram: Diagram;
  readonly states: readonly string[];
  readonly timers: readonly Timer[];
}) {
  const { diagram, states, timers } = props;
  return (
    <Section title="Timers">
      <ol class="list">
        {timers.map((timer, index) => {
          const next = nextOf(diagram, timer.states ?? states);
          const arrow = next.find(({ transitions }) => transitions.some(({ on }) => on === timer.event));
          const label = arrow?.transitions.find(({ on }) => on === timer.event)?.label ?? timer.event;
          const target =
            arrow === undefined || arrow.from === arrow.to ? '' : `, to ${labelOf(diagram, arrow.to)}`;
          return (
            <li key={index}>
              <Icon of="scheduled" />
              <p>
                {label}
                {target}
                <small>at {clock(timer.at, shownAt.value)}</small>
              </p>
              <time>{timeLeft(timer)}</time>
            </li>
          );
        })}
      </ol>
    </Section>
  );
}

function ChildMachines({ diagram, of }: { readonly diagram: Diagram; readonly of: readonly ChildMachine[] }) {
  return (
    <Section title="Child machines" extra={<span>{count(of.length)} running</span>}>
      <ol class="list">
        {of.slice(0, MACHINES_SHOWN).map(({ key, id, region, states }) => {
          const known = states.filter((state) => state !== region && diagram.nodes.has(state));
          return (
            <li key={key}>
              <Icon of="running" />
              <p>
                {id ?? diagram.nodes.get(region)?.label ?? 'unnamed'}
                {known.length > 0 && <small>in {labelsOf(diagram, known)}</small>}
              </p>
            </li>
          );
        })}
      </ol>
      {of.length > MACHINES_SHOWN && <p class="dim">and {count(of.length - MACHINES_SHOWN)} more</p>}
    </Section>
  );
}

function Children({ of }: { readonly of: Workflow['children'] }) {
  const hasEnded = ({ status }: (typeof of)[number]): boolean =>
    /^(completed|failed|cancelled)$/.test(glyphs[status] ?? '');
  const shown = [
    ...of.filter((each) => !hasEnded(each)),
    ...of.filter(hasEnded).slice(-ENDED_SHOWN).reverse(),
  ];
  return (
    <Section title="Children">
      <ol class="list offers">
        {shown.map(({ id, kind, type, status }) => (
          <li key={id}>
            <Icon of={glyphs[status] ?? 'pending'} tone={status === 'failed' ? 'bad' : ''} />
            <a href={hrefOf({ view: kind === 'vote' ? 'votes' : 'tasks', id })}>
              {kind === 'vote' ? `vote: ${type}` : type}
            </a>
            <small>{status.replace('_', ' ')}</small>
          </li>
        ))}
      </ol>
    </Section>
  );
}
