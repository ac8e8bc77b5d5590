/**
 * Tracks the visible rows of a long list, and anchors the scroll position when rows change. The anchor is the hovered row, or
 * else the first visible one.
 */
import type { RefObject } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { CLOSE_WAIT_MS, movedBy, settle, type Settled } from './settled.ts';

type Scroller = RefObject<HTMLDivElement | null>;

export interface Sight {
  /** Height of a row in pixels. All rows have the same height. */
  readonly height: number;
  readonly first: number;
  readonly last: number;
}

/** The list re-renders after scrolling this many rows. A small number keeps each frame cheap. */
const STRIDE = 5;
/** Assumed until a row has been measured. */
const ROW_HEIGHT = 32;

/** Returns the visible range, and `move`, which shifts that range down by a number of rows. */
export function useSight(scroller: Scroller, length: number) {
  const sight = useRef<Sight>({ height: ROW_HEIGHT, first: 0, last: 50 });
  const [, again] = useState(0);
  useLayoutEffect(() => {
    const box = scroller.current;
    if (box === null) return undefined;
    const look = (): void => {
      const height = box.querySelector<HTMLElement>('tbody tr[data-row]')?.offsetHeight ?? ROW_HEIGHT;
      const first = STRIDE * Math.floor(box.scrollTop / height / STRIDE);
      const last = first + STRIDE + Math.ceil(box.clientHeight / height);
      const seen = sight.current;
      if (seen.height === height && seen.first === first && seen.last === last) return;
      sight.current = { height, first, last };
      again((times) => times + 1);
    };
    look();
    box.addEventListener('scroll', look, { passive: true });
    const resized = new ResizeObserver(look);
    resized.observe(box);
    return () => {
      box.removeEventListener('scroll', look);
      resized.disconnect();
    };
  }, [length === 0]);
  const move = (rows: number): void => {
    const { height, first, last } = sight.current;
    sight.current = { height, first: first + rows, last: last + rows };
  };
  return { sight, move };
}

/** Keeps removed rows for a while, unless `isSteady`. `held` is the hovered row. */
export function useSettled<Row>(
  rows: readonly Row[],
  keyOf: (row: Row) => string,
  held: string | null,
  isSteady = false,
): readonly Settled<Row>[] {
  const shown = useRef<readonly Settled<Row>[]>([]);
  const given = useRef<readonly Row[] | null>(null);
  const [, again] = useState(0);
  const isHeld = held !== null;
  const hasLeavers = shown.current.some(({ leftAt }) => leftAt !== null);
  if (given.current !== rows || hasLeavers) {
    shown.current = settle(isSteady ? [] : shown.current, { rows, keyOf, now: Date.now(), isHeld });
    given.current = rows;
  }
  useEffect(() => {
    if (!shown.current.some(({ leftAt }) => leftAt !== null)) return undefined;
    const timer = setTimeout(() => again((times) => times + 1), CLOSE_WAIT_MS);
    return () => clearTimeout(timer);
  }, [shown.current, isHeld]);
  return shown.current;
}

/**
 * Keeps the visible rows in place when rows are added or removed above them. The range is adjusted before rendering, so that
 * only visible rows are rendered. Returns the number of unseen rows added at the top.
 */
export function useAnchor<Row>({
  scroller,
  settled,
  sight,
  move,
  held,
}: {
  readonly scroller: Scroller;
  readonly settled: readonly Settled<Row>[];
  readonly held: string | null;
} & ReturnType<typeof useSight>): number {
  const before = useRef(settled);
  const top = useRef<string | undefined>(undefined);
  const scrollTop = scroller.current?.scrollTop ?? 0;
  const { height } = sight.current;
  const moved = useRef(0);
  if (before.current !== settled) {
    const first = before.current[Math.ceil(scrollTop / height)]?.key;
    const rows = movedBy(held ?? (scrollTop > 0 ? first : undefined), {
      before: before.current,
      after: settled,
    });
    before.current = settled;
    moved.current += rows;
    if (rows !== 0) move(rows);
  }
  useLayoutEffect(() => {
    const box = scroller.current;
    if (box !== null && moved.current !== 0) box.scrollTop += moved.current * height;
    moved.current = 0;
  }, [settled]);
  const isAtTop = scrollTop < height;
  if (isAtTop) top.current = settled[0]?.key;
  return isAtTop
    ? 0
    : Math.max(
        0,
        settled.findIndex(({ key }) => key === top.current),
      );
}
