/** The panel of a failure group: its latest task as an example, with stack and log. */
import type { FailureGroup } from '../../api/shapes.ts';
import { Json } from '../../parts/json.tsx';
import { Panel } from '../../parts/panel.tsx';
import { PauseButton } from '../../parts/pausing.tsx';
import { clock, count, plural } from '../../parts/wording.ts';
import { hrefOf } from '../../state/route.ts';
import { overview, shownAt } from '../../state/shown.ts';
import { Failure } from '../tasks/failure.tsx';
import type { Filter } from '../tasks/filter.ts';
import { StoredLogs } from '../tasks/output.tsx';
import { RetryButton } from './retry-button.tsx';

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
      detail={`Tasks of type ${type} that failed like this: ${root.message}`}
    >
      Retry {tasks === 1 ? 'this' : 'these'}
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
    </Panel>
  );
}

function TasksPanel({ group, filter }: Props) {
  const { cause, task_type: type, example } = group;
  const now = shownAt.value;
  const scope = `type:${type}`;
  const isPaused = overview.value?.status.pauses.some(({ name }) => name === scope) === true;
  const list = hrefOf({ view: 'tasks', filter: { ...filter, status: 'failed', cause } });
  return (
    <Panel
      title={type}
      state={
        <a class="accent" href={list}>
          {plural(group.count, 'failed task')}
        </a>
      }
      actions={
        <>
          <PauseButton name={scope} isPaused={isPaused} />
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
            {example.target ?? 'Open the task'}
          </a>,
        ],
        ['Agent', example.agent ?? 'none'],
      ]}
    >
      <Failure error={example.error} isExpanded />
      <StoredLogs attempts={example.attempts} />
      <section class="region">
        <header>
          <h2>Payload</h2>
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
