/** Selects the rows that `make bench` measures, and the contestants. */
import { parseArgs } from 'node:util';

export const rows = [
  'batches',
  'single',
  '300b',
  '10kb',
  '10kb-results',
  '200kb',
  '20mb',
  'latency',
  'replicas',
  'fail-over',
  'frozen',
  'backlog',
  'start',
  'assignment',
  'groups',
  'placement',
  'idle',
  'workflows',
  'statecharts',
  'large-statecharts',
  'conversation',
  'chat',
  'suspended',
] as const;
export type Row = (typeof rows)[number];

/** The release that the working tree is compared with. */
export const RELEASE = '0.3.0';

/** `limit` is the same traffic without any logic. */
export const contestants = [
  RELEASE,
  'bullmq',
  'graphile-worker',
  'jetstream',
  'etcd',
  'restate',
  'dbos',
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
}

/** An empty value means the default, as make passes an unset variable. Throws for an unknown name. */
export function selectionOf(args: readonly string[]): Selection {
  const text = { type: 'string', default: '' } as const;
  const options = {
    rows: text,
    with: text,
    rounds: text,
    short: { type: 'boolean', default: false },
  } as const;
  const { values } = parseArgs({ args: [...args], options });
  if (!/^([1-9]\d*)?$/.test(values.rounds))
    throw new Error(`ROUNDS must be a whole number from 1, not ${values.rounds}`);
  return {
    rows: chosen('ROWS', values.rows, rows),
    contestants: chosen('WITH', values.with, contestants),
    rounds: values.rounds === '' ? null : Number(values.rounds),
    isShort: values.short,
    isComplete: !values.short && `${values.rows}${values.with}${values.rounds}` === '',
  };
}

function chosen<Name extends string>(variable: string, given: string, known: readonly Name[]): Set<Name> {
  const names = given.split(/[\s,]+/).filter((name) => name !== '');
  const unknown = names.find((name) => !known.some((each) => each === name));
  if (unknown !== undefined)
    throw new Error(`${variable} has no ${unknown}; choose from ${known.join(', ')}`);
  return new Set(known.filter((name) => names.length === 0 || names.includes(name)));
}
