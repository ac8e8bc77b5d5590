/**
 * Layout of the fleet map's bands, which run from the task types on the left through the leader to the agents. A band's width
 * is proportional to its throughput. Bands are stacked at the leader, and wherever they share a row.
 */
import type { Overview } from '../../api/shapes.ts';

/**
 * `held`: waits for a vote; `paused`: paused by an operator; `idle`: waits for a free slot or a leader; `stuck`: no agent can
 * take it, or an attempt was lost.
 */
export type BandKind = 'flow' | 'held' | 'paused' | 'idle' | 'stuck';

export interface Strand {
  readonly key: string;
  readonly kind: BandKind;
  /** Row of the task type, or null if the strand begins at the leader. */
  readonly from: number | null;
  /** Row of the member, or null if the strand ends at the leader. */
  readonly to: number | null;
  readonly perMinute: number;
}

export interface Band extends Strand {
  readonly width: number;
  /** Vertical positions in pixels: at the task type, the leader (`gate`) and the member (`end`). */
  readonly start: number | null;
  readonly gate: number;
  readonly end: number | null;
}

export interface BandFrame {
  readonly height: number;
  /** The vertical centre of each row. */
  readonly works: readonly number[];
  readonly members: readonly number[];
  /** Pixels of width per task a minute. */
  readonly scale: number;
  /** Minimum width of a band. */
  readonly thinnest: number;
}

type Flowing = Pick<Overview, 'work' | 'members' | 'kinds' | 'flows' | 'losses' | 'status'>;

/** Space between bands at the leader. */
const GAP = 12;
/** Space reserved for a line without throughput. */
const LINE = 8;
/** The share of the available height that bands may fill, at the leader and in a row. */
const GATE_SHARE = 0.6;
const ROW_SHARE = 0.9;
const SCALE_MAX = 1;

/**
 * The groups of strands that are stacked at the leader. In a small fleet there is one group, and each strand runs from its
 * task type to its member. In a large fleet there are two: from the types to the leader, and from the leader to the kinds of
 * agent.
 */
export function strandsOf(fleet: Flowing): readonly (readonly Strand[])[] {
  const { work, members, kinds, flows, status } = fleet;
  const waiting = work.flatMap((row, from) => waitingOf(row, { from, hasLeader: status.has_leader }));
  if (!status.has_leader) return [waiting];
  const rowOf = (type: string | null): number => work.findIndex((row) => row.type === type);
  if (kinds.length === 0) {
    const ids = members.map(({ id }) => id as string | null);
    const through = flows.map((flow) =>
      flowOf({ ...flow, from: rowOf(flow.type), to: ids.indexOf(flow.to) }),
    );
    const lost = fleet.losses.map(({ type, agent }) => lossOf(rowOf(type), ids.indexOf(agent)));
    // A strand to the agent that died is more informative than a plain `stuck` one.
    const others = waiting.filter(
      ({ kind, from }) => kind !== 'stuck' || !lost.some((each) => each.from === from),
    );
    return [sorted([...through, ...others, ...lost])];
  }
  const names = kinds.map(({ name }) => name);
  const into = sums(flows, ({ type }) => rowOf(type)).map(([from, perMinute]) =>
    flowOf({ from, to: -1, per_minute: perMinute }),
  );
  const out = sums(flows, ({ to }) => names.indexOf(to)).map(([to, perMinute]) =>
    flowOf({ from: -1, to, per_minute: perMinute }),
  );
  return [sorted([...into, ...waiting]), sorted(out)];
}

function flowOf(of: { readonly from: number; readonly to: number; readonly per_minute: number }): Strand {
  const from = of.from < 0 ? null : of.from;
  const to = of.to < 0 ? null : of.to;
  return { key: `${from ?? ''}-${to ?? ''}`, kind: 'flow', from, to, perMinute: of.per_minute };
}

function lossOf(from: number, to: number): Strand {
  return { key: `lost ${from}-${to}`, kind: 'stuck', from, to, perMinute: 0 };
}

function waitingOf(
  { state, pending, per_minute: perMinute }: Overview['work'][number],
  { from, hasLeader }: { readonly from: number; readonly hasLeader: boolean },
): readonly Strand[] {
  const strand = (kind: BandKind): readonly Strand[] => [
    { key: `${from} ${kind}`, kind, from, to: null, perMinute: 0 },
  ];
  if (!hasLeader) return pending > 0 ? strand('idle') : [];
  if (state === 'waits') return perMinute === 0 ? strand('idle') : [];
  return state === 'flows' ? [] : strand(state);
}

function sums(
  flows: Overview['flows'],
  rowOf: (flow: Overview['flows'][number]) => number,
): readonly (readonly [row: number, perMinute: number])[] {
  const byRow = new Map<number, number>();
  for (const flow of flows) byRow.set(rowOf(flow), (byRow.get(rowOf(flow)) ?? 0) + flow.per_minute);
  return [...byRow].filter(([row]) => row >= 0);
}

function sorted(strands: readonly Strand[]): readonly Strand[] {
  const last = Infinity;
  return [...strands].sort(
    (a, b) => (a.from ?? last) - (b.from ?? last) || (a.to ?? last) - (b.to ?? last) || 0,
  );
}

/** Lays out one group of strands. */
export function weave(strands: readonly Strand[], frame: BandFrame): readonly Band[] {
  const { height, works, members } = frame;
  const widths = strands.map((strand) => widthOf(strand, frame));
  const total = sum(widths.map(spaceOf));
  const gap = Math.max(0, Math.min(GAP, (height * 0.9 - total) / Math.max(1, strands.length - 1)));
  const gates = stacked(widths, { middle: height / 2, gap });
  const starts = endsOf(strands, widths, { middles: works, rowOf: ({ from }) => from });
  const ends = endsOf(strands, widths, { middles: members, rowOf: ({ to }) => to });
  return strands.map((strand, index) => ({
    ...strand,
    width: widths[index] ?? 0,
    start: starts[index] ?? null,
    gate: gates[index] ?? 0,
    end: ends[index] ?? null,
  }));
}

/** The largest scale that fits, in pixels per task a minute. The previous scale is kept while it is close, to avoid jitter. */
export function scaleOf(
  groups: readonly (readonly Strand[])[],
  { height, works, members }: Omit<BandFrame, 'scale' | 'thinnest'>,
  before: number | null,
): number {
  const limits = groups.flatMap((strands) => [
    (GATE_SHARE * height) / sum(strands.map(({ perMinute }) => perMinute)),
    ...rowLimits(strands, { height, rows: works.length, rowOf: ({ from }) => from }),
    ...rowLimits(strands, { height, rows: members.length, rowOf: ({ to }) => to }),
  ]);
  const most = Math.min(SCALE_MAX, ...limits);
  const isRight = before !== null && before <= most && before > most / 2;
  return isRight ? before : most === SCALE_MAX ? most : most * 0.8;
}

type RowOf = (strand: Strand) => number | null;

function rowLimits(
  strands: readonly Strand[],
  { height, rows, rowOf }: { readonly height: number; readonly rows: number; readonly rowOf: RowOf },
): readonly number[] {
  const byRow = new Map<number, number>();
  for (const strand of strands) {
    const row = rowOf(strand);
    if (row !== null) byRow.set(row, (byRow.get(row) ?? 0) + strand.perMinute);
  }
  return Array.from(byRow.values(), (perMinute) => (ROW_SHARE * height) / rows / perMinute);
}

/** Rounded, so that small changes in throughput move nothing. */
function widthOf({ kind, perMinute }: Strand, { scale, thinnest }: BandFrame): number {
  return kind === 'flow' ? Math.max(thinnest, Math.round(perMinute * scale)) : 0;
}

function spaceOf(width: number): number {
  return width === 0 ? LINE : width;
}

function endsOf(
  strands: readonly Strand[],
  widths: readonly number[],
  { middles, rowOf }: { readonly middles: readonly number[]; readonly rowOf: RowOf },
): readonly (number | null)[] {
  const ends = strands.map((): number | null => null);
  for (const [row, middle] of middles.entries()) {
    const mine = strands.flatMap((strand, index) => (rowOf(strand) === row ? [index] : []));
    const places = stacked(
      mine.map((index) => widths[index] ?? 0),
      { middle, gap: 1 },
    );
    for (const [at, index] of mine.entries()) ends[index] = places[at] ?? middle;
  }
  return ends;
}

/** The centres of items stacked vertically around `middle`. */
function stacked(
  widths: readonly number[],
  { middle, gap }: { readonly middle: number; readonly gap: number },
): readonly number[] {
  const spaces = widths.map(spaceOf);
  let top = middle - (sum(spaces) + gap * (spaces.length - 1)) / 2;
  return spaces.map((space) => {
    const place = top + space / 2;
    top += space + gap;
    return Math.round(place * 2) / 2;
  });
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((all, each) => all + each, 0);
}

/** The centres of rows that divide a height by weight. */
export function middlesOf(weights: readonly number[], height: number): readonly number[] {
  const unit = height / sum(weights);
  let top = 0;
  return weights.map((weight) => {
    const middle = (top + weight / 2) * unit;
    top += weight;
    return middle;
  });
}
