/** Selects the rows that `make bench` measures, and the contestants. */
import { parseArgs } from 'node:util';
import { PREVIOUS_RELEASE } from '../test/support/old-release.ts';
import { ceilingRows, nearRows, rows, summaryRows, type Row } from './rows.ts';

/** `limit` is the same traffic without any logic. */
export const contestants = [
  PREVIOUS_RELEASE,
  'bullmq',
  'graphile-worker',
  'jetstream',
  'etcd',
  'restate',
  'dbos',
  'temporal',
  'limit',
] as const;
export type ContestantName = (typeof contestants)[number];

export interface Selection {
  readonly rows: ReadonlySet<Row>;
  readonly contestants: ReadonlySet<ContestantName>;
  /** Null: the default. */
  readonly rounds: number | null;
  readonly isShort: boolean;
  /** Only a run of everything, at full length, replaces the published results. */
  readonly isComplete: boolean;
  /** It has all rows of the summary, at full length and with all contestants, and so replaces that table. */
  readonly hasSummary: boolean;
  /** The same for the row `actors`, which has a table of its own. */
  readonly hasActors: boolean;
  /** The same for the row `source`. */
  readonly hasSource: boolean;
  /** The same for the rows of the table in the guide to scaling. */
  readonly hasCeilings: boolean;
  /** The same for the rows with a near leader. */
  readonly hasNear: boolean;
}

/** An empty value means the default, as make passes an unset variable. Throws for an unknown name. */
export function selectionOf(args: readonly string[]): Selection {
  const text = { type: 'string', default: '' } as const;
  const options = {
    rows: text,
    with: text,
    rounds: text,
    sealed: { type: 'boolean', default: false },
    short: { type: 'boolean', default: false },
  } as const;
  const { values } = parseArgs({ args: [...args], options });
  if (!/^([1-9]\d*)?$/.test(values.rounds))
    throw new Error(`ROUNDS must be a whole number from 1, not ${values.rounds}`);
  const named = chosen('ROWS', values.rows, [...rows, 'summary']);
  if (named.has('summary')) for (const { row } of summaryRows) named.add(row);
  // The published figures are those without encryption keys.
  const isFullLength = !values.short && !values.sealed && values.with === '' && values.rounds === '';
  return {
    rows: new Set(rows.filter((row) => named.has(row))),
    contestants: chosen('WITH', values.with, contestants),
    rounds: values.rounds === '' ? null : Number(values.rounds),
    isShort: values.short,
    isComplete: isFullLength && values.rows === '',
    hasSummary: isFullLength && named.has('summary'),
    hasActors: isFullLength && named.has('actors'),
    hasSource: isFullLength && named.has('source'),
    hasCeilings: isFullLength && ceilingRows.every((row) => named.has(row)),
    hasNear: isFullLength && nearRows.every((row) => named.has(row)),
  };
}

function chosen<Name extends string>(variable: string, given: string, known: readonly Name[]): Set<Name> {
  const names = given.split(/[\s,]+/).filter((name) => name !== '');
  const unknown = names.find((name) => !known.some((each) => each === name));
  if (unknown !== undefined)
    throw new Error(`${variable} has no ${unknown}; choose from ${known.join(', ')}`);
  return new Set(known.filter((name) => names.length === 0 || names.includes(name)));
}
