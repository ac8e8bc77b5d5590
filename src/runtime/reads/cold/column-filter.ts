/** Tests the rows of a block against a filter of tasks, column by column. It selects what `matcherOf` would select among their tasks. */
import type { Block } from '../../../domain/archive/archive-model.ts';
import { isLiveRow } from '../../../domain/archive/blocks.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import type { IndexNeed } from '../../../domain/base/task-index.ts';
import type { ColdShape } from '../../../domain/census/census-model.ts';
import type { LabelKind } from '../../../domain/census/listings.ts';
import { normalTag } from '../../../domain/tags/tags.ts';
import { isInStates, listOf, taskFilterNames, type TaskFilterName } from '../../../domain/tasks/filters.ts';
import { textContains } from '../../../domain/tasks/text-search.ts';
import { holds, type WhereCondition } from '../../../domain/tasks/where.ts';
import { leadIn } from '../../../domain/workflows/runs.ts';
import { columnAt, ColumnDecoder, constantAt } from '../../../lib/number-columns.ts';
import { normalizePerson } from '../../../lib/parse/name.ts';
import {
  constantValues,
  labelText,
  valueKinds,
  type ColumnName,
  type BlockColumns,
} from '../../archive/columns.ts';
import { BLOCK_ROWS_MAX } from '../../archive/summary.ts';
import type { CatalogFilter } from '../indexes/catalog-filter.ts';
import { TextSet } from './text-set.ts';

/** A filter of tasks, with what a sorted list or a bulk change adds to it. */
export interface ColdFilter extends CatalogFilter {
  readonly isNamed?: true | undefined;
  /** `search` does not look at the name. */
  readonly ignoresNames?: true | undefined;
  /** The task has not changed after this sequence. */
  readonly unchangedSince?: number | undefined;
  readonly hasActorState?: boolean | undefined;
  readonly isSparedInstance?: boolean | undefined;
}

/** The fields on which the matches of a scan depend. */
export const coldFilterNames: readonly (keyof ColdFilter)[] = [
  ...taskFilterNames,
  'isNamed',
  'ignoresNames',
  'unchangedSince',
  'hasActorState',
  'isSparedInstance',
];

/** The fields that can rule out all cold tasks. A request has them before it is resolved. */
type Outline = Pick<
  CatalogFilter,
  'type' | 'status' | 'error' | 'code' | 'cause' | 'diverged' | 'unread' | 'unfinished'
>;

/** In a mask. A row that is `UNSURE` matches if its payload has the text of the search. */
export const OUT = 0;
const IN = 1;
export const UNSURE = 2;

/** The rows of one block, while they are tested. */
interface Rows {
  readonly columns: BlockColumns;
  readonly count: number;
  readonly mask: Uint8Array;
}

/** Takes rows out of the mask. It may return false if none is left. */
type Narrowing = (rows: Rows) => boolean;
type Tests = {
  readonly [Name in TaskFilterName]: (
    value: NonNullable<ColdFilter[Name]>,
    filter: ColdFilter,
  ) => readonly Narrowing[];
};

const [first, second] = [new ColumnDecoder(), new ColumnDecoder()];
const bySummary = (): Narrowing[] => [];

/** `bySummary`: `mayMatchCold`, the block's type or `matchesShape` decides. */
const tests: Tests = {
  type: bySummary,
  agent: (agent) => [labelled('agent', agent)],
  triedOn: (agent) => [labelled('triedOn', agent)],
  capability: (capability) => [labelled('capability', capability)],
  group: (scope) => [labelled('group', scope)],
  text: (text) => [targeted((target) => target.toLowerCase().includes(text.toLowerCase()))],
  error: bySummary,
  code: bySummary,
  cause: bySummary,
  since: (since) => [within('submittedAt', since, Infinity)],
  until: (until) => [within('submittedAt', -Infinity, until)],
  schedule: (name) => [labelled('schedule', name)],
  submitter: (name) => [labelled('submitter', normalizePerson(name))],
  name: (name) => [named(name)],
  tag: (tags) => listOf(tags).map((tag) => labelled('tag', normalTag(tag))),
  parent: (id) => [labelled('parent', id)],
  state: bySummary,
  step: (step) => [labelled('step', step)],
  onVersion: bySummary,
  startVersion: bySummary,
  enteredBefore: (time, { state }) => [
    state === undefined ? within('enteredAt', -Infinity, time) : enteredBefore(time, listOf(state)),
  ],
  diverged: bySummary,
  unread: bySummary,
  unfinished: bySummary,
  where: ({ conditions }) => conditions.map(indexed),
  unindexed: bySummary,
  // It comes last, since it marks the rows that are left.
  search: (text, { ignoresNames = false }) => [searched(text, ignoresNames)],
};

/** False if no task with `isListable` can match. */
export function mayMatchCold({
  status = 'open',
  error,
  code,
  cause,
  diverged,
  unread,
  unfinished,
}: Outline): boolean {
  if (status !== 'open' && status !== 'suspended') return false;
  return (error ?? code ?? cause ?? diverged ?? unread ?? unfinished) === undefined;
}

/** How many cold tasks a scan would have to test. */
export function countColdCandidates({ coldTasks, coldTypes }: FleetState, filter: Outline): number {
  if (!mayMatchCold(filter)) return 0;
  return filter.type === undefined ? coldTasks : (coldTypes.get(filter.type)?.tasks ?? 0);
}

export function matchesShape(shape: ColdShape, filter: ColdFilter): boolean {
  const { state, where, unindexed } = filter;
  return (
    isInStates(shape.states, state) &&
    (['onVersion', 'startVersion'] as const).every((name) => (filter[name] ?? shape[name]) === shape[name]) &&
    (['hasActorState', 'isSparedInstance'] as const).every(
      (name) => filter[name] !== (shape[name] !== true),
    ) &&
    (where === undefined || hasIndex(shape, where)) &&
    (unindexed === undefined || !hasIndex(shape, unindexed))
  );
}

export class ColumnFilter {
  readonly #filter: ColdFilter;
  readonly #narrowings: readonly Narrowing[];
  readonly #shapes = new Map<ColdShape, boolean>();
  readonly #mask = new Uint8Array(BLOCK_ROWS_MAX);

  constructor(filter: ColdFilter) {
    const { isNamed, unchangedSince } = filter;
    this.#filter = filter;
    this.#narrowings = [
      ...(isNamed === true ? [within('nameLength', 1, Infinity)] : []),
      ...(unchangedSince === undefined ? [] : [within('changed', -Infinity, unchangedSince)]),
      ...(Object.keys(tests) as TaskFilterName[]).flatMap((name) => testsOf(name, filter[name], filter)),
    ];
  }

  /** Marks the live rows that match. It may return null if there is none. The next call overwrites the result. */
  maskOf(block: Block, columns: BlockColumns): Uint8Array | null {
    const { shapes, data } = columns;
    const fitting = shapes.map(this.#fits);
    if (!fitting.includes(true)) return null;
    const rows = { columns, count: block.rows, mask: this.#mask.fill(IN) };
    if (fitting.includes(false)) {
      const numbers = first.decode(data, columns.at('shape'));
      for (let i = 0; i < rows.count; i += 1) if (fitting[numbers[i] as number] !== true) rows.mask[i] = OUT;
    }
    for (const narrow of this.#narrowings) if (!narrow(rows)) return null;
    if (block.liveRows < block.rows)
      for (let i = 0; i < rows.count; i += 1)
        if (rows.mask[i] !== OUT && !isLiveRow(block, i)) rows.mask[i] = OUT;
    return rows.mask;
  }

  readonly #fits = (shape: ColdShape): boolean =>
    this.#shapes.get(shape) ?? this.#shapes.getOrInsert(shape, matchesShape(shape, this.#filter));
}

function testsOf<Name extends TaskFilterName>(
  name: Name,
  value: ColdFilter[Name],
  filter: ColdFilter,
): readonly Narrowing[] {
  return value === undefined ? [] : tests[name](value, filter);
}

/** As `isIndexed` decides for a task of this shape. */
function hasIndex({ index }: ColdShape, { fields, version }: IndexNeed): boolean {
  if (index === undefined || index.hasError === true || (version ?? index.version) !== index.version)
    return false;
  return fields.every((field) => index.fields.includes(field));
}

function within(name: ColumnName, least: number, greatest: number): Narrowing {
  return ({ columns, count, mask }) => {
    const numbers = first.decode(columns.data, columns.at(name));
    for (let i = 0; i < count; i += 1)
      if ((numbers[i] as number) < least || (numbers[i] as number) > greatest) mask[i] = OUT;
    return true;
  };
}

function named(name: string): Narrowing {
  const wanted = new TextSet([name]);
  return ({ columns, count, mask }) => {
    const found = wanted.among(columns.data, columns.at('nameLength'));
    if (found !== null) for (let i = 0; i < count; i += 1) if (found[i] === 0) mask[i] = OUT;
    return found !== null;
  };
}

function labelled(kind: LabelKind, value: string): Narrowing {
  const wanted = new TextSet([labelText(kind, value)]);
  return (rows) => {
    const found = wanted.among(rows.columns.data, rows.columns.at('textLength'));
    if (found !== null) keepLabelled(rows, found);
    return found !== null;
  };
}

function targeted(fits: (target: string) => boolean): Narrowing {
  const prefix = labelText('text', '');
  return (rows) => {
    const texts = rows.columns.texts();
    keepLabelled(
      rows,
      texts.map((text) => Number(text.startsWith(prefix) && fits(text.slice(prefix.length)))),
    );
    return true;
  };
}

/** `found` has a 1 for each of the block's texts that counts. */
function keepLabelled({ columns, count, mask }: Rows, found: ArrayLike<number>): void {
  const counts = first.decode(columns.data, columns.at('labelCount'));
  const labels = second.decode(columns.data, columns.at('labels'));
  for (let i = 0, at = 0; i < count; i += 1) {
    let has = 0;
    for (const end = at + (counts[i] as number); at < end; at += 1)
      has |= found[(labels[at] as number) | 0] as number;
    if (has === 0) mask[i] = OUT;
  }
}

function searched(text: string, ignoresNames: boolean): Narrowing {
  const keepTargeted = targeted((target) => textContains(target, text));
  const inTarget = new Uint8Array(BLOCK_ROWS_MAX);
  return (rows) => {
    const { columns, count, mask } = rows;
    keepTargeted({ ...rows, mask: inTarget.fill(IN) });
    const [names, payloads] = [
      ignoresNames ? [] : columns.names(),
      first.decode(columns.data, columns.at('hasPayload')),
    ];
    for (let i = 0; i < count; i += 1)
      if (mask[i] !== OUT && inTarget[i] === OUT && !textContains(names[i] ?? '', text))
        mask[i] = payloads[i] === 1 ? UNSURE : OUT;
    return true;
  };
}

function enteredBefore(time: number, paths: readonly string[]): Narrowing {
  const [leadCounts, allLeads] = [new ColumnDecoder(), new ColumnDecoder()];
  return ({ columns, count, mask }) => {
    const { data, shapes } = columns;
    const [entries, numbers] = [
      first.decode(data, columns.at('enteredAt')),
      second.decode(data, columns.at('shape')),
    ];
    const [counts, leads] = [
      leadCounts.decode(data, columns.at('leadCount')),
      allLeads.decode(data, columns.at('leads')),
    ];
    for (let i = 0, at = 0; i < count; at += counts[i] as number, i += 1) {
      if (mask[i] === OUT || (entries[i] as number) <= time) continue;
      const own = counts[i] === 0 ? undefined : Array.from(leads.subarray(at, at + (counts[i] as number)));
      const { states } = shapes[numbers[i] as number] as ColdShape;
      if ((entries[i] as number) - leadIn(states, own, paths) > time) mask[i] = OUT;
    }
    return true;
  };
}

function indexed(condition: WhereCondition): Narrowing {
  const { in: allowed, ...bounds } = condition;
  const listed = allowed && new Set(allowed);
  const texts = new TextSet(
    allowed?.filter((each) => typeof each === 'string').filter((each) => holds(bounds, each)) ?? [],
  );
  const constants = constantValues.map((value) => holds(condition, value));
  return ({ columns, count, mask }) => {
    const { data } = columns;
    const at = columns.fieldAt(condition.field);
    if (at === null) return false;
    const values = second.decode(data, columnAt(data, 1, at));
    // Usually every row has a text, which needs no branch for each row.
    if (constantAt(data, at) === valueKinds.text) {
      const found = texts.among(data, columns.at('textLength'));
      if (found !== null)
        for (let i = 0; i < count; i += 1)
          mask[i] = (mask[i] as number) & (found[(values[i] as number) | 0] as number);
      return found !== null;
    }
    const kinds = first.decode(data, at);
    let found: Uint8Array | null | undefined;
    for (let i = 0; i < count; i += 1) {
      if (mask[i] === OUT) continue;
      const [kind, value] = [kinds[i] as number, values[i] as number];
      if (kind === valueKinds.text) {
        if (found === undefined) found = texts.among(data, columns.at('textLength'));
        if (found?.[value] !== 1) mask[i] = OUT;
      } else if (kind === valueKinds.number) {
        if (listed?.has(value) === false || !holds(bounds, value)) mask[i] = OUT;
      } else if (constants[kind] !== true) mask[i] = OUT;
    }
    return true;
  };
}
