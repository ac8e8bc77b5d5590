/** The failures view: failed tasks and rejected calls, grouped by type and root cause, with one group's example beside the list. */
import { placesText } from '../../../domain/tasks/failure-places.ts';
import type { FailureGroup, Failures as Found } from '../../api/shapes.ts';
import { CodeFilter, LinkedFilters, SelectFilter, TimeFilter } from '../../parts/filter-fields.tsx';
import { Search } from '../../parts/filters.tsx';
import { Icon } from '../../parts/icon.tsx';
import { Nothing } from '../../parts/nothing.tsx';
import { Panel } from '../../parts/panel.tsx';
import { clock, count, plural } from '../../parts/wording.ts';
import { useFetched } from '../../state/fetched.ts';
import { hrefOf, route } from '../../state/route.ts';
import { overview, shownAt } from '../../state/shown.ts';
import { nameOf } from '../tasks/failure.tsx';
import { choiceOf, isNarrow, type Filter } from '../tasks/filter.ts';
import { GroupPanel, rejectedText, RetryGroup, titleOf } from './group-panel.tsx';
import { RetryButton } from './retry-button.tsx';
import { sumOf } from '../../../lib/sum.ts';

const GROUPS_MAX = 100;
const SHARED_CODES_MAX = 3;
const linked = {
  cause: 'Cause',
  error: 'Error text',
  agent: 'Agent',
  capability: 'Capability',
  group: 'Group',
  schedule: 'Schedule',
  text: 'Target text',
  name: 'Name',
  tag: 'Tag',
  parent: 'Parent',
  state: 'State',
  step: 'Step',
  onVersion: 'Version',
  startVersion: 'Start version',
};

export function Failures() {
  const { id, filter } = route.value;
  const { data: found, problem } = useFetched<Found>('failures', { ...choiceOf(filter), limit: GROUPS_MAX });
  const groups = found?.groups ?? [];
  const open = groups.find(({ cause }) => cause === id);
  // A retry must not move with the clock between its dry run and its confirmation.
  const fixed = { ...filter, since: timeText(found?.since), until: timeText(found?.until), status: '' };
  return (
    <div class="sheet listing failures">
      <div>
        <div class="filters" role="search">
          <Search of="search" placeholder="Search text" />
          <TimeFilter />
          <SelectFilter
            name="Type"
            of="type"
            values={Object.keys(overview.value?.status.tasks.by_type ?? {}).sort()}
          />
          <CodeFilter values={[...new Set(groups.flatMap(({ root_cause: { code } }) => code ?? []))]} />
          <LinkedFilters names={linked} />
        </div>
        {problem !== null && (
          <p class="remark bad" role="alert">
            <Icon of="attention" /> {problem}
          </p>
        )}
        {found === null ? (
          <>
            <h1 class="sr">Failures</h1>
            {problem === null && <Nothing class="remark" isKnown={false} />}
          </>
        ) : (
          <Groups found={found} filter={fixed} />
        )}
      </div>
      {open !== undefined && <GroupPanel key={id} group={open} filter={fixed} />}
      {id !== null && open === undefined && found !== null && (
        <Panel
          title="No failed tasks"
          state="The tasks of this group were retried, or do not match the filter."
        />
      )}
    </div>
  );
}

function timeText(at: number | null | undefined): string {
  return at === null || at === undefined ? '' : new Date(at).toISOString();
}

function Groups({ found, filter }: { readonly found: Found; readonly filter: Filter }) {
  const { groups, retrying = [], rejected, is_complete: isComplete } = found;
  const ofTasks = groups.filter((group) => group.rejected === undefined);
  const [tasks, calls] = [found.total - (rejected?.unawaited ?? 0), rejected?.count ?? 0];
  const unlisted = tasks + calls - sumOf(groups, (group) => group.count);
  const parts = [
    tasks > 0 && plural(tasks, 'failed task'),
    calls > 0 && plural(calls, 'rejected call'),
    `${unlisted > 0 ? 'more than ' : ''}${plural(groups.length, 'cause')}`,
  ];
  return (
    <>
      <header class="summary">
        <h1>
          {groups.length === 0 ? 'No failed tasks' : parts.filter(Boolean).join(', ')}
          {retrying.length > 0 && `, ${count(sumOf(retrying, (group) => group.count))} being retried`}
        </h1>
        {sharedCodes(ofTasks, filter).map((code) => (
          <RetryButton key={code} filter={{ ...filter, code }} detail={`Tasks that failed with ${code}.`}>
            Retry all {code}
          </RetryButton>
        ))}
        {ofTasks.length > 1 && (
          <RetryButton
            filter={{ ...filter, status: 'failed' }}
            detail="All failed tasks that match the filter."
          >
            Retry all
          </RetryButton>
        )}
      </header>
      {groups.length + retrying.length === 0 && <NoFailures />}
      {!isComplete && (
        <p class="remark warn">
          The search stopped at its limit. Choose a type or an earlier time to search older failures.
        </p>
      )}
      {groups.length + retrying.length > 0 && (
        <div class="scroller">
          <ol class="groups">
            {groups.map((group) => (
              <Group key={group.cause} group={group} filter={filter} />
            ))}
            {retrying.map((group) => (
              <Group key={`${group.cause} retrying`} group={group} filter={filter} isRetrying />
            ))}
          </ol>
          {unlisted > 0 && (
            <p class="remark dim">
              {count(unlisted)} more are in smaller groups. Narrow the filter to see them.
            </p>
          )}
        </div>
      )}
    </>
  );
}

/** Codes that are the root cause of several groups, which a group's own button does not cover. */
function sharedCodes(groups: readonly FailureGroup[], filter: Filter): readonly string[] {
  if ((filter['code'] ?? '') !== '') return [];
  const codes = groups.flatMap(({ root_cause: { code } }) => code ?? []);
  return [...new Set(codes.filter((code, index) => codes.indexOf(code) < index))].slice(0, SHARED_CODES_MAX);
}

function NoFailures() {
  const kept = overview.value?.status.tasks.by_status.failed ?? 0;
  return (
    <p class="remark dim">
      {kept > 0 && isNarrow(route.value.filter) ? (
        <a class="accent" href={hrefOf({ view: 'failures' })}>
          Clear the filter to see {plural(kept, 'failed task')}
        </a>
      ) : (
        'A task appears here once it has no retries left, and until it is retried or its retention ends.'
      )}
    </p>
  );
}

interface GroupProps {
  readonly group: FailureGroup;
  readonly filter: Filter;
  /** Its tasks are open. It leads to their list, which can end their pauses. */
  readonly isRetrying?: boolean;
}

function Group({ group, filter, isRetrying = false }: GroupProps) {
  const { cause, rejected, root_cause: root, first_at: firstAt, last_at: lastAt } = group;
  const now = shownAt.value;
  const [first, last] = [clock(firstAt, now), clock(lastAt, now)];
  const isOpen = !isRetrying && route.value.id === cause;
  const places = placesText(group);
  return (
    <li class={isOpen ? 'open' : undefined}>
      <a
        href={hrefOf(
          isRetrying
            ? { view: 'tasks', filter: { status: 'open', cause } }
            : { view: 'failures', id: cause, filter: route.value.filter },
        )}
        aria-current={isOpen ? 'true' : undefined}
      >
        <b class={isRetrying || rejected?.unawaited === 0 ? 'num' : 'num bad'}>{count(group.count)}</b>
        <span class="what">
          <b>{titleOf(group)}</b> {root.message}
        </span>
        <small>
          {nameOf(root) !== '' && <code>{nameOf(root)}</code>}
          {isRetrying && <span>being retried</span>}
          {places !== null && <span>{places}</span>}
          {rejected !== undefined && <span>{rejectedText(group.count, rejected.unawaited)}</span>}
          <span>{group.count === 1 ? `at ${last}` : `first ${first}, last ${last}`}</span>
        </small>
      </a>
      {!isRetrying && <RetryGroup group={group} filter={filter} />}
    </li>
  );
}
