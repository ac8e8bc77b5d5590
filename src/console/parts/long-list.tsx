/**
 * A virtualised table with rows of equal height. `j` and `k` move, `x` selects, and Enter opens. When the data changes, the
 * rows in view keep their position.
 */
import { type ComponentChildren, Component, type VNode } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { useKeys } from '../state/keys.ts';
import { time } from '../state/shown.ts';
import { Icon } from './icon.tsx';
import { useAnchor, useSettled, useSight } from './scrolling.ts';
import type { Settled } from './settled.ts';
import { allTicks, isTicked, noTicks, turn, type Ticks } from './ticks.ts';
import { count } from './wording.ts';
import { sumOf } from '../../lib/sum.ts';

export interface Column<Row> {
  readonly head: ComponentChildren;
  /** In pixels. If omitted, the column takes the remaining space. */
  readonly width?: number;
  /** It grows up to this width, if the flexible column keeps `FLEXIBLE_WIDTH`. */
  readonly wanted?: number;
  /** Numeric, and so right-aligned. */
  readonly isNumber?: boolean;
  /** Its place in a narrow list, which has two lines for each row. */
  readonly area?: string;
  readonly cell: (row: Row) => ComponentChildren;
}

/** The pixels of a cell with this many characters, which are mostly lower-case letters and digits. */
export function widthOfText(characters: number): number {
  return 24 + 8 * characters;
}

interface Props<Row> {
  /** The accessible label, such as `Tasks`. */
  readonly name: string;
  readonly rows: readonly Row[];
  readonly keyOf: (row: Row) => string;
  /** Define this outside the component: rows re-render when its identity changes. */
  readonly columns: readonly Column<Row>[];
  /** The total number of rows, if not all are loaded. */
  readonly total?: number | null;
  /** The key of the row whose panel is open. */
  readonly open?: string | null;
  readonly onOpen?: (row: Row) => void;
  /** Rows are selectable if both this and `onTick` are given. */
  readonly ticks?: Ticks;
  readonly onTick?: (ticks: Ticks) => void;
  /** Called when the visible range changes, so that more rows can be loaded. */
  readonly onSee?: (first: number, last: number) => void;
  /** Rows go at once, because the user has asked for it, or a newer row replaces them. */
  readonly isSteady?: boolean;
  /** The key of a row that is in sight when the list opens. */
  readonly reveal?: string | undefined;
}

/** Rows rendered above and below the visible range. */
const MARGIN = 20;
/** Limits the scrollable length to this multiple of the loaded rows, since all pages before a position must be loaded first. */
const SPACE_MAX = 5;

export function LongList<Row>(props: Props<Row>) {
  const { name, columns, ticks, onTick, onSee } = props;
  const scroller = useRef<HTMLDivElement>(null);
  const [held, hold] = useState<string | null>(null);
  const settled = useSettled(props.rows, props.keyOf, held, props.isSteady);
  const total = props.total ?? settled.length;
  const seen = useSight(scroller, settled.length);
  const { height } = seen.sight.current;
  const { current, reach } = useCurrent(settled, (index) => show(scroller.current, index * height, height));
  const above = useAnchor({ ...seen, scroller, settled, held: held ?? current });
  const { first, last } = seen.sight.current;
  const hasTicks = ticks !== undefined && onTick !== undefined;

  const open = (key: string): void => {
    const row = settled.find((each) => each.key === key)?.row;
    if (row !== undefined) props.onOpen?.(row);
  };
  const tick = (key: string, isRange = false): void => {
    const from = isRange ? (current ?? undefined) : undefined;
    if (hasTicks && time.value !== 'past')
      onTick(turn(ticks, key, { listed: settled.map((each) => each.key), from }));
    reach(key);
  };
  useKeys({
    x: () => current !== null && tick(current),
    Enter: current === null ? undefined : () => open(current),
  });
  useLayoutEffect(() => {
    const index = settled.findIndex(({ key }) => key === props.reveal);
    const { height: measured } = seen.sight.current;
    if (index > 0) show(scroller.current, (index + 1) * measured, measured);
  }, []);
  useEffect(() => onSee?.(first, last), [onSee, first, last]);
  const latest = useRef({ open, tick });
  latest.current = { open, tick };
  // Stable callbacks keep unchanged rows from re-rendering.
  const acts = useMemo(
    () => ({
      onOpen: (key: string) => latest.current.open(key),
      onTick: (key: string, isRange: boolean) => latest.current.tick(key, isRange),
    }),
    [],
  );

  // Reserve space for rows that are not loaded yet, so that the user can scroll to them.
  const space = Math.min(total, SPACE_MAX * settled.length);
  const from = Math.max(0, Math.min(settled.length, first - MARGIN));
  const drawn = settled.slice(from, last + MARGIN);
  return (
    <div
      class="scroller"
      ref={scroller}
      tabIndex={0}
      role="group"
      aria-label={name}
      onPointerLeave={() => hold(null)}
    >
      {above > 0 && (
        <button class="button newer" onClick={() => scroller.current?.scrollTo({ top: 0 })}>
          <Icon of="up" />
          {count(above)} new
        </button>
      )}
      <table
        class="table long"
        aria-rowcount={total + 1}
        style={{ '--columns': tracksOf(columns, hasTicks) }}
      >
        <Head columns={columns} total={total} {...(hasTicks ? { ticks, onTick } : {})} />
        <tbody>
          <Gap height={from * height} />
          {drawn.map((each, index) => (
            <SteadyRow
              key={each.key}
              of={each}
              columns={columns}
              place={from + index}
              isOpen={each.key === props.open}
              isCurrent={each.key === current}
              isTicked={hasTicks ? isTicked(ticks, each.key) : null}
              onPoint={hold}
              {...acts}
            />
          ))}
          <Gap height={(Math.max(space, settled.length) - from - drawn.length) * height} />
        </tbody>
      </table>
    </div>
  );
}

/** Tracks the row reached by keyboard or click. It has the focus while it is rendered. */
function useCurrent<Row>(settled: readonly Settled<Row>[], scrollTo: (index: number) => void) {
  const [current, setCurrent] = useState<string | null>(null);
  const [moves, setMoves] = useState(0);
  const move = (by: (index: number) => number): void => {
    const index = Math.min(
      settled.length - 1,
      Math.max(0, by(settled.findIndex(({ key }) => key === current))),
    );
    scrollTo(index);
    setCurrent(settled[index]?.key ?? null);
    setMoves(moves + 1);
  };
  useLayoutEffect(() => {
    if (moves > 0) document.querySelector<HTMLElement>('tr.current')?.focus({ preventScroll: true });
  }, [moves]);
  const next = (): void => move((index) => index + 1);
  const previous = (): void => move((index) => index - 1);
  useKeys({
    j: next,
    ArrowDown: next,
    k: previous,
    ArrowUp: previous,
    Home: () => move(() => 0),
    End: () => move(() => settled.length - 1),
  });
  return { current, reach: setCurrent };
}

/** Scrolls a row into view by the smallest distance. */
function show(scroller: HTMLElement | null, top: number, height: number): void {
  if (scroller === null) return;
  const head = scroller.querySelector('thead')?.offsetHeight ?? 0;
  const space = scroller.clientHeight - head - height;
  scroller.scrollTop = Math.min(top, Math.max(scroller.scrollTop, top - space));
}

function Head<Row>({
  columns,
  total,
  ticks,
  onTick,
}: Pick<Props<Row>, 'columns' | 'ticks' | 'onTick'> & { readonly total: number }) {
  const hasSome = ticks !== undefined && ticks.keys.size > 0;
  return (
    <thead>
      <tr aria-rowindex={1}>
        {ticks !== undefined && (
          <th class="ticked">
            <label>
              <input
                class="tick"
                type="checkbox"
                aria-label={`Select all ${count(total)}`}
                checked={ticks.isAll}
                indeterminate={hasSome}
                onChange={() => onTick?.(ticks.isAll || hasSome ? noTicks : allTicks)}
              />
              <span aria-hidden="true">Select all {count(total)}</span>
            </label>
          </th>
        )}
        {columns.map(({ head, isNumber = false }, index) => (
          <th key={index} class={isNumber ? 'num' : ''}>
            {head}
          </th>
        ))}
      </tr>
    </thead>
  );
}

/** In pixels, including the column of the checkboxes. */
const FLEXIBLE_WIDTH = 300;

/** The CSS grid tracks of a row. */
function tracksOf<Row>(columns: readonly Column<Row>[], hasTicks: boolean): string {
  const fixed = sumOf(columns, ({ width = FLEXIBLE_WIDTH }) => width);
  const tracks = columns.map(({ width, wanted }) => {
    if (width === undefined) return 'minmax(0, 1fr)';
    return wanted === undefined
      ? `${width}px`
      : `minmax(${width}px, min(${wanted}px, 100% - ${fixed - width}px))`;
  });
  return [...(hasTicks ? ['calc(var(--gap) + 30px)'] : []), ...tracks].join(' ');
}

function Gap({ height }: { readonly height: number }) {
  return height > 0 ? <tr class="gap" aria-hidden="true" style={{ height: `${height}px` }} /> : null;
}

interface DrawnProps<Row> {
  readonly of: Settled<Row>;
  readonly columns: readonly Column<Row>[];
  readonly place: number;
  readonly isOpen: boolean;
  readonly isCurrent: boolean;
  /** Null if the list's rows are not selectable. */
  readonly isTicked: boolean | null;
  readonly onPoint: (key: string) => void;
  readonly onTick: (key: string, isRange: boolean) => void;
  readonly onOpen: (key: string) => void;
}

function Drawn<Row>({ of, columns, place, isOpen, isCurrent, isTicked, ...on }: DrawnProps<Row>) {
  const { key, row, leftAt } = of;
  const cells = useMemo(
    () =>
      columns.map(({ cell, width, area, isNumber = false }, index) => (
        <td key={index} data-area={area} class={isNumber ? 'num' : width === undefined ? 'wide' : ''}>
          {cell(row)}
        </td>
      )),
    [row, columns],
  );
  return (
    <tr
      data-row
      tabIndex={-1}
      class={`${isCurrent ? 'current' : ''} ${leftAt === null ? '' : 'leaves'}`}
      aria-rowindex={place + 2}
      aria-current={isOpen ? 'true' : undefined}
      onPointerEnter={() => on.onPoint(key)}
      onClick={({ target }) => {
        // Links and controls in the row handle their own clicks.
        if (target instanceof Element && target.closest('a, input, button') === null) on.onOpen(key);
      }}
    >
      {isTicked !== null && (
        <td class="ticked">
          <input
            class="tick"
            type="checkbox"
            tabIndex={-1}
            aria-label="Select"
            checked={isTicked}
            onClick={({ shiftKey }) => on.onTick(key, shiftKey)}
          />
        </td>
      )}
      {cells}
    </tr>
  );
}

const SteadyRow = steady(Drawn);

/**
 * Memoisation for components with many instances.
 * Wraps a component so that it re-renders only when a prop, compared shallowly, or a signal that it reads changes.
 */
function steady<Draw extends (props: never) => VNode>(draw: Draw): Draw {
  const Drawing = draw as unknown as (props: object) => VNode;
  class Steady extends Component<object> {
    override shouldComponentUpdate(next: object): boolean {
      const before = new Map(Object.entries(this.props));
      return Object.entries(next).some(([name, value]) => before.get(name) !== value);
    }

    override render(): VNode {
      return <Drawing {...this.props} />;
    }
  }
  return Steady as unknown as Draw;
}
