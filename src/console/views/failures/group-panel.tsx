/** The panel of a failure group: its latest task as an example, with stack and log. */
import { VOTE_EXPIRED } from '../../../domain/base/not-approved.ts';
import { placesText } from '../../../domain/tasks/failure-places.ts';
import type { FailureGroup, Failures } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import { Json } from '../../parts/json.tsx';
import { Panel } from '../../parts/panel.tsx';
import { PauseButton } from '../../parts/pausing.tsx';
import { clock, count, plural } from '../../parts/wording.ts';
import { useFetched } from '../../state/fetched.ts';
import { hrefOf, route } from '../../state/route.ts';
import { overview, shownAt } from '../../state/shown.ts';
import { Failure } from '../tasks/failure.tsx';
import { choiceOf, type Filter } from '../tasks/filter.ts';
import { StoredLogs } from '../tasks/output.tsx';
import { RecipientLink } from '../tasks/recipient-link.tsx';
import { RetryButton } from './retry-button.tsx';

const ACTORS_LISTED = 500;

interface Props {
  readonly group: FailureGroup;
  /** The view's filter. */
  readonly filter: Filter;
}

export function titleOf({ task_type: type, rejected }: FailureGroup): string {
  return rejected === undefined ? type : `${type}.${rejected.method}`;
}

export function rejectedText(calls: number, unawaited: number): string {
  return `${plural(calls, 'rejected call')}, ${unawaited === 0 ? 'all' : `${count(unawaited)} not`} awaited`;
}

/** Nothing for rejected calls, which cannot be retried. */
export function RetryGroup({ group, filter }: Props) {
  const { cause, task_type: type, root_cause: root, count: tasks } = group;
  if (group.rejected !== undefined) return null;
  return (
    <RetryButton
      filter={{ ...filter, cause }}
      detail={
        group.example.message_for === undefined
          ? `Tasks of type ${type} that failed like this: ${root.message}`
          : `Delivers the messages again that were refused like this: ${root.message}`
      }
    >
      {root.name === VOTE_EXPIRED ? 'Ask again for' : 'Retry'} {tasks === 1 ? 'this' : 'these'}
      <span class="sr">
        {' '}
        {count(tasks)} of {type}: {root.message}
      </span>
    </RetryButton>
  );
}

export function GroupPanel(props: Props) {
  const { group } = props;
  const { example, rejected } = group;
  if (rejected === undefined) return <TasksPanel {...props} />;
  const now = shownAt.value;
  return (
    <Panel
      title={titleOf(group)}
      state={rejectedText(group.count, rejected.unawaited)}
      facts={[
        ['First', clock(group.first_at, now)],
        ['Last', clock(group.last_at, now)],
        [
          'Example',
          <a class="accent" href={hrefOf({ view: 'tasks', id: example.task_id })}>
            call {rejected.call} of {example.name ?? 'the actor'}
          </a>,
        ],
        ['Version', String(rejected.version)],
      ]}
    >
      <Failure error={example.error} isExpanded />
      <RejectedActors cause={group.cause} />
    </Panel>
  );
}

function RejectedActors({ cause }: { readonly cause: string }) {
  const { filter } = route.value;
  const { data, problem } = useFetched<Failures>('failures', {
    ...choiceOf(filter),
    cause,
    limit: ACTORS_LISTED,
  });
  const { latest = [], actors = 0, is_partial: isPartial } = data?.groups[0]?.rejected ?? {};
  const share =
    latest.length < actors ? `the latest ${count(latest.length)} of ${count(actors)}` : count(actors);
  return (
    <section class="region" aria-label="Actors">
      <header>
        <h2>Actors</h2>
        <span>
          {problem ?? (data && `${share}${isPartial === true ? '; earlier ones are no longer kept' : ''}`)}
        </span>
      </header>
      <ol class="calls">
        {latest.map(({ task_id: id, name, call, count: calls, last_at: lastAt }) => (
          <li key={id}>
            <Icon of="failed" tone="bad" />
            <span>
              <a class="accent" href={hrefOf({ view: 'tasks', id })}>
                {name ?? id}
              </a>{' '}
              {calls > 1 && <span class="dim">{count(calls)} times</span>}
            </span>
            <span class="dim">
              call {call}, {clock(lastAt, shownAt.value)}
            </span>
          </li>
        ))}
      </ol>
    </section>
  );
}

function TasksPanel({ group, filter }: Props) {
  const { cause, task_type: type, example } = group;
  const now = shownAt.value;
  const places = placesText(group);
  const recipient = example.message_for;
  const scope = `type:${type}`;
  const isPaused = overview.value?.status.pauses.some(({ name }) => name === scope) === true;
  const list = hrefOf({ view: 'tasks', filter: { ...filter, status: 'failed', cause } });
  return (
    <Panel
      title={type}
      state={
        <a class="accent" href={list}>
          {plural(group.count, recipient === undefined ? 'failed task' : 'refused message')}
        </a>
      }
      footer={
        recipient === undefined ? (
          places !== null && <p class="message">Where: {places}</p>
        ) : (
          <p class="message">Once the schema is corrected, a retry delivers the messages.</p>
        )
      }
      actions={
        <>
          {recipient === undefined && <PauseButton name={scope} isPaused={isPaused} />}
          <RetryGroup group={group} filter={filter} />
        </>
      }
      facts={[
        ['First', clock(group.first_at, now)],
        ['Last', clock(group.last_at, now)],
        [
          'Example',
          <a
            class="accent"
            href={hrefOf({ view: 'tasks', id: example.task_id, filter: { status: 'failed', cause } })}
          >
            {recipient === undefined
              ? (example.name ?? example.target ?? 'Open the task')
              : 'Open the message'}
          </a>,
        ],
        recipient === undefined
          ? ['Agent', example.agent ?? 'none']
          : ['Message for', <RecipientLink id={recipient} />],
      ]}
    >
      <Failure error={example.error} isExpanded />
      <StoredLogs attempts={example.attempts} />
      <section class="region">
        <header>
          <h2>{recipient === undefined ? 'Payload' : 'Refused message'}</h2>
        </header>
        {example.payload_preview === undefined ? (
          <Json value={example.payload} from={`tasks/${example.task_id}`} />
        ) : (
          <pre>{example.payload_preview.text}…</pre>
        )}
      </section>
    </Panel>
  );
}
