/**
 * The filters that select tasks, in lists and in bulk changes. A row here is the whole definition: the wire schemas, the flags, the
 * HTTP parameters, the MCP tool and the console's URL follow from it. A filter cannot exist without its `matches`.
 */
import { isDiverged, waitsWithUnread } from '../workflows/workflow-state.ts';
import { currentAttempt, type Task } from '../base/state.ts';
import { isInGroupScope } from '../limits/scopes.ts';
import { parseTimeBound } from '../../lib/parse/time-bound.ts';
import { parsedOrThrow } from '../base/parsed.ts';
import { enteredAtOf, isInState, leadIn, stateLeadsOf } from '../workflows/runs.ts';
import { causeIdOf, codesOf } from './root-cause.ts';
import { errorContains, errorLength, nameContains, taskContains, taskLength } from './text-search.ts';
import { normalTag, tagsOf } from '../tags/tags.ts';
import { listedVersionsOf } from '../versions/task-versions.ts';
import { recordedStepsOf } from '../workflows/current-steps.ts';
import { currentErrorsOf } from '../workflows/failing-steps.ts';
import { selectsStep } from '../workflows/step-names.ts';
import { normalizePerson } from '../../lib/parse/name.ts';
import { indexOf, isIndexed, type IndexNeed } from '../base/task-index.ts';
import { matchesWhere, type ResolvedWhere } from './where.ts';

/** Selects the tasks that match every given field. */
export interface TaskChoice {
  /** Type of the task. */
  readonly type?: string | undefined;
  /** Id of the agent that has, or had, the latest attempt. */
  readonly agent?: string | undefined;
  /** Id of an agent that ran any of the task's retained attempts. */
  readonly triedOn?: string | undefined;
  /** A capability that the task requires. */
  readonly capability?: string | undefined;
  /** The task's group, or `KIND:*` for all groups of a kind. */
  readonly group?: string | undefined;
  /** A case-insensitive substring of `target`. */
  readonly text?: string | undefined;
  /** A case-insensitive substring of `target`, of the payload's JSON text, or of the error. A list and `failures` also search the name. */
  readonly search?: string | undefined;
  /** A case-insensitive substring of the message, name or code of the error or one of its causes. */
  readonly error?: string | undefined;
  /** Code of the error with which the task failed, or of one of its causes, such as `ECONNREFUSED`. */
  readonly code?: string | undefined;
  /** The id of a group from `failures`. */
  readonly cause?: string | undefined;
  /**
   * The task ended at or after this time. For an open task, its submission counts. Pass an age such as `'1h'`, ISO 8601 text, or Unix
   * milliseconds.
   */
  readonly since?: string | number | undefined;
  /** Like `since`, for the end of the range. */
  readonly until?: string | number | undefined;
  /** Name of the schedule that submitted the task. */
  readonly schedule?: string | undefined;
  /** Name of the task's submitter, whether or not it is verified. */
  readonly submitter?: string | undefined;
  /** The task's name. */
  readonly name?: string | undefined;
  /** A tag that the task has or inherits, matched exactly. With a list, the task must have all of them. */
  readonly tag?: string | readonly string[] | undefined;
  /** Id of the task's parent. */
  readonly parent?: string | undefined;
  /**
   * A state that the task's statechart is in, as a dotted path. Its substates match too. With a list, the task must be in all of the
   * states.
   */
  readonly state?: string | readonly string[] | undefined;
  /** A step that the workflow waits at, is running, or has failed at. `item-#` matches `item-17` and every other number or id. */
  readonly step?: string | undefined;
  /** The task's `version`, which is the highest version that has run it or that it requires. */
  readonly onVersion?: number | undefined;
  /** The version that first ran the task. */
  readonly startVersion?: number | undefined;
  /**
   * The task entered its current state at or before this time, which is written like `since`. For a task without a statechart, its status
   * counts. With `state`, only that state and its substates count, so transitions in parallel regions are ignored.
   */
  readonly enteredBefore?: string | number | undefined;
  /**
   * The task has diverged: its code no longer matches its journal. With this filter, a bulk retry selects diverged tasks instead of failed
   * ones.
   */
  readonly diverged?: true | undefined;
  /** The task is suspended or diverged, and has an unread message. For an actor, that means a call that has not ended. */
  readonly unread?: true | undefined;
  /** The run was cancelled, and some of its steps have not run. With this filter, a forced bulk cancellation dismisses these runs. */
  readonly unfinished?: true | undefined;
  /** Conditions on the fields of the type's `index`, such as `{ model: 'X', firmware: { lt: 2 } }`. It needs `type`. */
  readonly where?: Readonly<Record<string, unknown>> | undefined;
  /** The task's index is missing a field, or was computed by another version. It needs `type`. */
  readonly unindexed?: true | undefined;
}

export type TaskFilterName = keyof TaskChoice;

/** Ledger time. Both ends are included. */
export interface TimeRange {
  readonly since?: number | undefined;
  readonly until?: number | undefined;
}

interface Times extends TimeRange {
  readonly enteredBefore?: number | undefined;
}

interface IndexFilters {
  readonly where?: ResolvedWhere | undefined;
  readonly unindexed?: IndexNeed | undefined;
}

/** A choice with ledger times, and with what the fleet knows of its type's index. */
export type Resolved<Choice> = Omit<Choice, keyof Times | keyof IndexFilters> & Times & IndexFilters;
export type ResolvedChoice = Resolved<TaskChoice>;

export interface TaskFilterRow {
  /** `id` and `type`: a name of that kind. `text`: 1 to `FILTER_TEXT_MAX` characters. `time`: see `parseTimeBound`. `flag`: only `true`. `texts`: a text or a list. */
  readonly value: 'id' | 'type' | 'text' | 'texts' | 'time' | 'version' | 'flag' | 'where';
  /** The value's name in the command's help. */
  readonly placeholder: string;
  /** Completes "tasks …". */
  readonly help: string;
  /** It matches a part of a task's data, so whoever may use it can find out that data. */
  readonly isSearch?: true;
}

type Rows = {
  readonly [Name in TaskFilterName]: TaskFilterRow & {
    readonly matches: (
      task: Task,
      value: NonNullable<ResolvedChoice[Name]>,
      choice: ResolvedChoice,
    ) => boolean;
  };
};

export const FILTER_TEXT_MAX = 255;
/** The most states or tags in one filter. */
export const FILTER_TEXTS_MAX = 16;

/** What a list can be sorted by, instead of the time of submission. */
export const taskSorts = ['name', 'state', 'entered'] as const;
/** The cursor of a sorted list holds a name or a state. */
export const TASK_CURSOR_MAX = 2_200;
export const SORT_HELP =
  'sort by that key; lists only tasks with a name or saved state, and for name only named tasks';
export const ARCHIVED_HELP = 'list the ended runs that have moved to the archive, instead of the other tasks';

const taskFilters: Rows = {
  type: {
    value: 'type',
    placeholder: 'type',
    help: 'of this type',
    matches: ({ spec }, type) => spec.type === type,
  },
  agent: {
    value: 'id',
    placeholder: 'id',
    help: 'whose latest attempt was assigned to this agent',
    matches: (task, agent) => currentAttempt(task)?.agent === agent,
  },
  triedOn: {
    value: 'id',
    placeholder: 'id',
    help: 'with any kept attempt on this agent',
    matches: ({ attempts }, agent) => attempts.some((each) => each.agent === agent),
  },
  capability: {
    value: 'type',
    placeholder: 'name',
    help: 'that require this capability',
    matches: ({ spec }, capability) => spec.requiredCapabilities.includes(capability),
  },
  group: {
    value: 'text',
    placeholder: 'group',
    help: 'of this group, such as tenant:acme, or of this kind, such as tenant:*',
    matches: ({ spec }, scope) => isInGroupScope(spec, scope),
  },
  text: {
    value: 'text',
    placeholder: 'text',
    help: 'whose target contains this text, in any letter case',
    isSearch: true,
    matches: ({ spec }, text) => spec.target?.toLowerCase().includes(text.toLowerCase()) === true,
  },
  search: {
    value: 'text',
    placeholder: 'text',
    help: 'whose target, payload or error (in a list, also name) contains this text, in any letter case',
    isSearch: true,
    matches: taskContains,
  },
  error: {
    value: 'text',
    placeholder: 'text',
    help: 'whose error or one of its causes contains this text, in any letter case',
    isSearch: true,
    matches: errorContains,
  },
  code: {
    value: 'text',
    placeholder: 'code',
    help: 'that failed or are being retried with this error code, in the error or one of its causes',
    matches: (task, code) => currentErrorsOf(task).some((error) => codesOf(error).includes(code)),
  },
  cause: {
    value: 'id',
    placeholder: 'id',
    help: 'of this group of failures',
    matches: (task, cause) =>
      currentErrorsOf(task).some((error) => causeIdOf(task.spec.type, error) === cause),
  },
  since: {
    value: 'time',
    placeholder: 'time',
    help: 'that ended (if open: were submitted) since this time, such as 1h or 2026-03-01T12:00:00Z',
    matches: (task, since) => (task.endedAt ?? task.submittedAt) >= since,
  },
  until: {
    value: 'time',
    placeholder: 'time',
    help: 'that ended (if open: were submitted) up to this time',
    matches: (task, until) => (task.endedAt ?? task.submittedAt) <= until,
  },
  schedule: {
    value: 'type',
    placeholder: 'name',
    help: 'that this schedule submitted',
    matches: ({ spec }, name) => spec.tick?.schedule === name,
  },
  submitter: {
    value: 'text',
    placeholder: 'name',
    help: 'of this submitter, verified or not',
    matches: ({ spec }, name) => spec.submitter?.name === normalizePerson(name),
  },
  name: {
    value: 'text',
    placeholder: 'name',
    help: 'with this name',
    matches: ({ spec }, name) => spec.options?.name === name,
  },
  tag: {
    value: 'texts',
    placeholder: 'tag',
    help: 'with this tag, their own or inherited; of several, with all',
    isSearch: true,
    matches: (task, tags) => listOf(tags).every((tag) => tagsOf(task).includes(normalTag(tag))),
  },
  parent: {
    value: 'id',
    placeholder: 'id',
    help: 'that are children of this task',
    matches: ({ spec }, id) => spec.parent?.id === id,
  },
  state: {
    value: 'texts',
    placeholder: 'path',
    help: 'whose statechart is in this state, or in one inside it; of several, in all',
    matches: ({ durable }, paths) => isInStates(durable?.states ?? [], paths),
  },
  step: {
    value: 'text',
    placeholder: 'name',
    help: 'that wait at, run or failed at this step; item-# matches item-17',
    isSearch: true,
    // Running steps are not in the ledger, so the catalog adds them.
    matches: (task, step) => recordedStepsOf(task).some((name) => selectsStep(step, name)),
  },
  onVersion: {
    value: 'version',
    placeholder: 'n',
    help: 'that are on this version of their type',
    matches: (task, version) => listedVersionsOf(task).onVersion === version,
  },
  startVersion: {
    value: 'version',
    placeholder: 'n',
    help: 'that started on this version',
    matches: (task, version) => listedVersionsOf(task).startVersion === version,
  },
  enteredBefore: {
    value: 'time',
    placeholder: 'time',
    help: 'that have been in their state (without a statechart: status) since this time or longer, such as 2h',
    matches: (task, time, { state }) =>
      enteredAtOf(task) - leadIn(task.durable?.states ?? [], stateLeadsOf(task), listOf(state)) <= time,
  },
  diverged: {
    value: 'flag',
    placeholder: '',
    help: 'that cannot follow their code, and wait for other code',
    matches: isDiverged,
  },
  unread: {
    value: 'flag',
    placeholder: '',
    help: 'that are suspended or diverged, and hold a message that they have not read',
    matches: waitsWithUnread,
  },
  unfinished: {
    value: 'flag',
    placeholder: '',
    help: 'that were cancelled, and have left steps undone',
    matches: ({ unfinished }) => unfinished !== undefined,
  },
  where: {
    value: 'where',
    placeholder: 'condition',
    help: 'of the given type whose indexed fields match; each has a value, or in, lt, lte, gt or gte',
    isSearch: true,
    matches: (task, where) => matchesWhere(indexOf(task), where),
  },
  unindexed: {
    value: 'flag',
    placeholder: '',
    help: 'of the given type that lack a current value of an indexed field',
    matches: (task, need) => !isIndexed(indexOf(task), need),
  },
};

/** The values of a filter, all of which must match. */
export function listOf(value: string | readonly string[] | undefined): readonly string[] {
  return typeof value === 'string' ? [value] : (value ?? []);
}

export function isInStates(states: readonly string[], paths: TaskChoice['state']): boolean {
  return typeof paths === 'string'
    ? isInState(states, paths)
    : listOf(paths).every((path) => isInState(states, path));
}

/** The filter for the tasks that `where` cannot judge, and that match the rest. Null without `where`. */
export function unindexedFor<Choice extends ResolvedChoice>(choice: Choice): Choice | null {
  return choice.where === undefined ? null : { ...choice, where: undefined, unindexed: choice.where };
}

export const taskFilterNames = Object.keys(taskFilters) as readonly TaskFilterName[];

export const versionFilters = ['onVersion', 'startVersion'] as const;
/** The filters whose index is built only once it is asked for, by examining every task. */
export const detailFilters = ['step', 'unread', 'unfinished', ...versionFilters] as const;

export function needsDetails(choice: TaskChoice): boolean {
  // Only that index has the causes and codes of the work that is being retried.
  return (
    (choice.cause ?? choice.code) !== undefined || detailFilters.some((name) => choice[name] !== undefined)
  );
}

/** The filters of `choice` that search a task's data. */
export function searchesIn(choice: TaskChoice): TaskFilterName[] {
  return taskFilterNames.filter((name) => taskFilters[name].isSearch === true && choice[name] !== undefined);
}

/** Builds one value for each filter. */
export function mapTaskFilters<T>(
  make: (row: TaskFilterRow, name: TaskFilterName) => T,
): Record<TaskFilterName, T> {
  const entries = taskFilterNames.map((name) => [name, make(taskFilters[name], name)]);
  return Object.fromEntries(entries) as Record<TaskFilterName, T>;
}

/** Converts the times to ledger time, which `now` is too. Throws `INVALID`. */
export function withTimes<Choice extends Pick<TaskChoice, keyof Times>>(
  choice: Choice,
  now: number,
): Omit<Choice, keyof Times> & Times {
  const timeOf = (name: keyof Times): number | undefined => {
    const value = choice[name];
    return typeof value === 'string' ? parsedOrThrow(name, parseTimeBound(value, Math.round(now))) : value;
  };
  return {
    ...choice,
    since: timeOf('since'),
    until: timeOf('until'),
    enteredBefore: timeOf('enteredBefore'),
  };
}

/** A predicate for those of the filters `names` that `choice` sets, or null if it sets none of them. */
export function matcherOf(
  choice: ResolvedChoice,
  names: readonly TaskFilterName[],
): ((task: Task) => boolean) | null {
  const tests = names.flatMap((name) => testOf(name, choice[name], choice) ?? []);
  return tests.length === 0 ? null : (task) => tests.every((test) => test(task));
}

/** Like `matcherOf`, but `search` also matches the name. A bulk change does not search names. */
export function listMatcherOf(
  choice: ResolvedChoice,
  names: readonly TaskFilterName[],
): ((task: Task) => boolean) | null {
  const { search, ...others } = choice;
  const rest = matcherOf(others, names);
  if (search === undefined) return rest;
  return (task) => rest?.(task) !== false && (nameContains(task, search) || taskContains(task, search));
}

function testOf<Name extends TaskFilterName>(
  name: Name,
  value: ResolvedChoice[Name],
  choice: ResolvedChoice,
): ((task: Task) => boolean) | null {
  const { matches } = taskFilters[name];
  return value === undefined ? null : (task) => matches(task, value, choice);
}

/** How many characters of a task the choice searches, or null if it searches neither payloads nor errors. */
export function searchCostOf({ search, error }: ResolvedChoice): ((task: Task) => number) | null {
  if (search !== undefined) return taskLength;
  return error === undefined ? null : errorLength;
}
