/** The calls that an actor is in, has yet to take, and has taken; its reminders, and its events. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { addressOf } from '../../api/request.ts';
import type { ActorEvents, InstanceEvent } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import { clock, count, duration, plural } from '../../parts/wording.ts';
import { useFetched } from '../../state/fetched.ts';
import { shownAt, time } from '../../state/shown.ts';
import { useHistory } from '../machines/history-pages.ts';
import { OnlyTransitions, showsOnlyTransitions } from '../machines/only-transitions.tsx';
import type { RunTree } from '../run/run.ts';
import { CallTrace } from './call-trace.tsx';
import { waitingCallsOf, type Call } from './calls.ts';
import { DropCall } from '../run/repairs.tsx';
import { indexText } from '../../../domain/base/task-index.ts';
import { argumentText } from '../../../domain/workflows/workflow-outline.ts';
import { CALL_DROPPED } from '../../../domain/workflows/workflows-model.ts';

/** The rows that a list shows at first, and those that each "Show more" adds. */
const SHOWN = 10;
const MORE = 100;

interface Line {
  readonly key: number;
  readonly icon: ComponentChildren;
  readonly method: string | null;
  readonly argument: string;
  /** The address of the whole message, if `argument` is cut. */
  readonly whole?: string | undefined;
  readonly remark?: ComponentChildren;
  readonly when: string;
  readonly below?: ComponentChildren;
}

function CallList(props: {
  readonly title: string;
  readonly note: string;
  readonly lines: readonly Line[];
  readonly onMore?: false | (() => void);
  readonly filter?: ComponentChildren;
  readonly action?: ComponentChildren;
}) {
  const { title, note, lines, onMore = false, filter, action } = props;
  return (
    <section class="region" aria-label={title}>
      <header>
        <h2>{title}</h2>
        <span>{note}</span>
      </header>
      {filter}
      <ol class="calls">
        {lines.map(({ key, icon, method, argument, whole, remark, when, below }) => (
          <li key={key}>
            {icon}
            <span>
              <b>{method ?? 'no method'}</b> <code>{argument}</code>{' '}
              {whole !== undefined && (
                <a class="accent" href={whole} target="_blank" rel="noreferrer">
                  show more of it
                </a>
              )}{' '}
              {remark}
            </span>
            <span class="dim">{when}</span>
            {below}
          </li>
        ))}
      </ol>
      {onMore !== false && (
        <button class="inline" onClick={onMore}>
          Show more
        </button>
      )}
      {action}
    </section>
  );
}

function lineOfCall({ task }: RunTree, call: Call, icon: ComponentChildren): Line {
  return {
    key: call.number,
    icon,
    method: call.type,
    argument: argumentText(call),
    whole: call.preview && addressOf(`tasks/${task.task_id}/workflow`, { message: call.number }),
    when: `call ${call.number}, ${duration(Math.max(0, shownAt.value - call.at), true)} ago`,
  };
}

export function CurrentCall({ run, call }: { readonly run: RunTree; readonly call: Call }) {
  const { status, ended_at: endedAt } = run.task;
  const icon =
    status === 'failed' ? (
      <Icon of="failed" tone="bad" />
    ) : (
      <Icon of={endedAt === null ? 'running' : 'cancelled'} tone="accent" />
    );
  return (
    <CallList
      title="Current call"
      note={endedAt === null ? '' : 'unfinished'}
      lines={[lineOfCall(run, call, icon)]}
      action={<DropCall task={run.task} call={call} />}
    />
  );
}

export function WaitingCalls({ run }: { readonly run: RunTree }) {
  const [length, setLength] = useState(SHOWN);
  const calls = waitingCallsOf(run);
  const [first] = calls;
  if (first === undefined) return null;
  const { status, waiting } = run.task;
  // A method without steps leaves no trace until it has ended.
  const mayRun = (status === 'running' || status === 'assigned') && waiting?.actor?.call === null;
  return (
    <CallList
      title={mayRun ? 'Running and waiting calls' : 'Waiting calls'}
      note={`${count(calls.length)}, oldest first`}
      lines={calls.slice(0, length).map((call) => lineOfCall(run, call, <Icon of="message" tone="dim" />))}
      action={waiting?.actor?.call === null && <DropCall task={run.task} call={first} />}
      onMore={length < calls.length && (() => setLength(length + MORE))}
    />
  );
}

export function Reminders({ run: { workflow } }: { readonly run: RunTree }) {
  if (workflow.reminders === undefined) return null;
  const { total, first } = workflow.reminders;
  const now = shownAt.value;
  return (
    <CallList
      title="Reminders"
      note={total > first.length ? `the next ${first.length} of ${count(total)}` : ''}
      lines={first.map((each, index) => ({
        key: index,
        icon: <Icon of="scheduled" tone="dim" />,
        method: each.type,
        argument: argumentText(each),
        remark: reminderRemark(each),
        when: each.due_at > now ? `in ${duration(each.due_at - now, true)}` : 'due',
      }))}
    />
  );
}

function reminderRemark({
  name,
  type,
  every_ms: everyMs,
}: NonNullable<RunTree['workflow']['reminders']>['first'][number]) {
  const parts = [
    ...(name === null || name === type ? [] : [`named ${name}`]),
    ...(everyMs === undefined ? [] : [`every ${duration(everyMs)}`]),
  ];
  return parts.length > 0 && <span class="dim">{parts.join(', ')}</span>;
}

/** Only the present has listeners. */
export function LatestEvents({ id }: { readonly id: string }) {
  const { data } = useFetched<ActorEvents>(time.value === 'past' ? null : `tasks/${id}/events`);
  if (data === null || data.events.length + data.listeners === 0) return null;
  const { events, listeners } = data;
  return (
    <CallList
      title="Latest events"
      note={`${events.length === 0 ? 'none' : 'newest first'}; ${plural(listeners, 'listener')} on this server`}
      lines={events.map(({ number, text }) => ({
        key: number,
        icon: <Icon of="message" tone="dim" />,
        method: '',
        argument: text,
        when: `event ${number}`,
      }))}
    />
  );
}

/** Only an actor with an index has transitions. */
export function CallHistory({ id, isIndexed }: { readonly id: string; readonly isIndexed: boolean }) {
  const [length, setLength] = useState(SHOWN);
  const until = time.value === 'past' ? shownAt.value : null;
  const { data, problem } = useHistory(id, length + 1, until, isIndexed && showsOnlyTransitions());
  const entries = data?.entries.filter(({ at }) => at <= (until ?? Infinity)) ?? [];
  const dropped = (data?.first ?? 1) - 1;
  return (
    <CallList
      title="History"
      note={problem ?? `newest first${dropped > 0 ? `; the first ${count(dropped)} are no longer kept` : ''}`}
      lines={entries
        .slice(0, length)
        .map((entry) => ({ ...lineOfEntry(id, entry), below: <CallTrace of={entry} /> }))}
      onMore={length < entries.length && (() => setLength(length + MORE))}
      filter={isIndexed && <OnlyTransitions />}
    />
  );
}

function lineOfEntry(
  id: string,
  { number, call, at, kind, type, data, preview, error, changed }: InstanceEvent,
): Line {
  const line = {
    key: number,
    when: `${call === undefined ? '' : `call ${call}, `}${clock(at, shownAt.value)}`,
  };
  if (kind !== 'event')
    return {
      ...line,
      icon: <Icon of="none" tone="dim" />,
      method: '',
      argument: '',
      remark: <span class="dim">{type}</span>,
    };
  return {
    ...line,
    icon: error === undefined ? <Icon of="completed" tone="dim" /> : <Icon of="failed" tone="bad" />,
    method: type === '' ? null : type,
    argument: argumentText({ value: data, preview }),
    whole: preview && addressOf(`tasks/${id}/history`, { cursor: number + 1, limit: 1 }),
    remark:
      error === undefined ? (
        changed !== undefined && <span class="dim">{indexText(changed)}</span>
      ) : (
        <span class="bad">{error.message === CALL_DROPPED ? 'dropped' : 'rejected'}</span>
      ),
  };
}
