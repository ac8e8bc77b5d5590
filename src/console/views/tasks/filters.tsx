/** The task list's filters. They are stored in the URL, so that a list can be shared. */
import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { read } from '../../api/request.ts';
import type { Agent, Page, Statechart, TypeSummary } from '../../api/shapes.ts';
import {
  CodeFilter,
  FlagFilter,
  LinkedFilters,
  SelectFilter,
  StayFilter,
  TextFilter,
  TimeFilter,
} from '../../parts/filter-fields.tsx';
import { Chips, FilterBar } from '../../parts/filters.tsx';
import { useFetched } from '../../state/fetched.ts';
import { at, go, hrefOf, route } from '../../state/route.ts';
import { overview, time } from '../../state/shown.ts';
import { withType } from './field-filters.ts';
import { chipsOf, isArchive } from './filter.ts';

interface Props {
  readonly byStatus: Readonly<Record<string, number>>;
  readonly byType: Readonly<Record<string, number>>;
  readonly total: number | null;
  readonly archivedRuns: number | undefined;
  /** Suggestions for the group filter. */
  readonly groups: readonly string[];
  /** Suggestions for the tag filter, which a list without tags does not show. */
  readonly tags: readonly string[];
  /** Suggestions for the error code filter. */
  readonly codes: readonly string[];
  /** The list shows a diverged task. */
  readonly hasDiverged: boolean;
  /** The list shows a suspended task with an unread message. */
  readonly hasUnread: boolean;
  /** The filters on the fields of the chosen type. */
  readonly children: ComponentChildren;
}

export function Filters({
  byStatus,
  byType,
  total,
  archivedRuns,
  groups,
  tags,
  codes,
  hasDiverged,
  hasUnread,
  children,
}: Props) {
  const { filter } = route.value;
  const crew = useCrew();
  const states = useStates(filter['type']);
  // The archive may have types of which no task is in memory.
  const handled = isArchive(filter)
    ? crew.flatMap(({ handles }) => handles).filter((type) => !/[*:]/.test(type))
    : [];
  return (
    <>
      <FilterBar placeholder="Name or text">
        <TimeFilter />
        <SelectFilter
          name="Type"
          of="type"
          values={[...new Set([...Object.keys(byType), ...handled])].sort()}
          onChoose={(type) => go({ filter: withType(filter, type) }, false)}
        />
        {children}
        {(states.length > 0 || filter['state'] !== undefined) && (
          <SelectFilter name="State" of="state" values={states} />
        )}
        <StepAndVersion crew={crew} byType={byType} />
        {((overview.value?.runs.length ?? 0) > 0 || filter['enteredBefore'] !== undefined) && <StayFilter />}
        <SelectFilter name="Agent" of="agent" values={crew.map(({ agent_id: id }) => id)} />
        <SelectFilter
          name="Capability"
          of="capability"
          values={[...new Set(crew.flatMap(({ capabilities }) => capabilities))].sort()}
        />
        <TextFilter
          name="Group"
          of="group"
          values={groups}
          hint="A group such as tenant:acme, or a kind such as tenant:*"
        />
        {(tags.length > 0 || isArchive(filter)) && filter['tag'] === undefined && (
          <TextFilter name="Tag" of="tag" values={tags} hint="A whole tag, such as customer:42" />
        )}
        {(hasDiverged || filter['diverged'] !== undefined) && (
          <FlagFilter name="Divergence" of="diverged" all="Diverged or not" only="Only diverged" />
        )}
        {(hasUnread || filter['unread'] !== undefined) && (
          <FlagFilter name="Unread messages" of="unread" all="Any messages" only="With unread messages" />
        )}
        {(filter['status'] === 'cancelled' || filter['unfinished'] !== undefined) && (
          <FlagFilter name="Unfinished runs" of="unfinished" all="Finished or not" only="Only unfinished" />
        )}
        {(filter['status'] === 'failed' || filter['code'] !== undefined) && <CodeFilter values={codes} />}
        <LinkedFilters
          names={{
            schedule: 'Schedule',
            submitter: 'Submitter',
            parent: 'Parent',
            triedOn: 'Tried on',
            name: 'Name',
            tag: 'Tag',
            startVersion: 'Start version',
            cause: 'Cause',
            error: 'Error text',
            text: 'Target text',
          }}
        />
        {time.value !== 'past' && (
          <a class="button new" href={hrefOf({ view: 'tasks', id: 'new', filter })}>
            New task
          </a>
        )}
      </FilterBar>
      <Chips name="Status" field="status" choices={chipsOf(filter, { byStatus, total, archivedRuns })} />
    </>
  );
}

/** Offers the steps and versions of the chosen type. Without a type, it offers the most common steps, and the agents' versions. */
function StepAndVersion({ crew, byType }: Pick<Props, 'byType'> & { readonly crew: readonly Agent[] }) {
  const { type, step, onVersion } = route.value.filter;
  const { data } = useFetched<TypeSummary>(
    type === undefined || (byType[type] ?? 0) === 0 ? null : `types/${encodeURIComponent(type)}`,
    {},
    { isConstant: true },
  );
  const runs = overview.value?.runs.filter((each) => (type ?? each.type) === each.type) ?? [];
  const steps = new Set(
    [...(data?.steps ?? []), ...runs.flatMap((each) => each.steps ?? [])].flatMap((each) => each.step ?? []),
  );
  const known =
    type === undefined
      ? [{ version: 1 }, ...crew.flatMap((agent) => agent.versions ?? [])]
      : (data?.versions ?? []);
  const versions = [...new Set(known.map(({ version }) => version))].sort((a, b) => b - a).map(String);
  return (
    <>
      {(steps.size > 0 || step !== undefined) && <SelectFilter name="Step" of="step" values={[...steps]} />}
      {(versions.length > 1 || onVersion !== undefined) && (
        <SelectFilter name="Version" of="onVersion" values={versions} isNamed />
      )}
    </>
  );
}

/** The states that instances of this type are in or, without a type, the most common ones of all machines. */
function useStates(type: string | undefined): readonly string[] {
  const machines = overview.value?.runs.filter((each) => each.is_machine) ?? [];
  const isMachine = machines.some((each) => each.type === type);
  const { data } = useFetched<Statechart>(isMachine ? `statecharts/${encodeURIComponent(type ?? '')}` : null);
  if (type !== undefined) return data?.states?.map(({ state }) => state) ?? [];
  return [...new Set(machines.flatMap(({ states }) => states.flatMap(({ state }) => state ?? [])))].sort();
}

/** Limit on the agents offered as filter values. */
const CREW_MAX = 500;

/** Fetched once per visit of the view, so agents that join later are not offered. */
function useCrew(): readonly Agent[] {
  const [crew, setCrew] = useState<readonly Agent[]>([]);
  const entry = at.value;
  useEffect(() => {
    const ended = new AbortController();
    read<Page<Agent>>('agents', { limit: CREW_MAX, at: entry }, ended.signal).then(
      ({ items }) => setCrew(items),
      // Ignore errors: the list itself reports them.
      () => undefined,
    );
    return () => ended.abort();
  }, [entry]);
  return crew;
}
