/**
 * Paged lists. Pages load as the user scrolls, and visible ones are refetched when the fleet changes. When the query changes,
 * the previous rows stay until the new ones arrive.
 */
import { signal } from '@preact/signals';
import { useEffect, useMemo, useRef } from 'preact/hooks';
import { read, type Query } from '../api/request.ts';
import type { Page } from '../api/shapes.ts';
import { clearFailure, failureOf, noteFailure } from './failed-reads.ts';
import { repeat, type ReadOutcome } from './fetched.ts';
import { renew, type Leaf } from './leaves.ts';
import { at } from './route.ts';

export interface Pages<Row> {
  /** Identifies the query that produced the rows. Use it as the list's `key`. */
  readonly key: string;
  readonly rows: readonly Row[];
  /** Number of rows that match the filter, or null if unknown. */
  readonly total: number | null;
  readonly statistics: Page<Row>['statistics'];
  /** The tasks that `where` cannot judge. */
  readonly unindexed: number;
  /** The latest request's error, or null. */
  readonly problem: string | null;
  /** Null until the first response. */
  readonly isEmpty: boolean | null;
  /** Set while a costly list has stopped loading by itself. */
  readonly goOn: (() => void) | null;
  /** For `onSee` of the list. */
  readonly see: (first: number, last: number) => void;
}

const PAGE = 100;
/** Largest page size when loading further down the list. */
const PAGE_DEEP = 250;
/** Extra rows requested on a refetch, to cover those added since. */
const SLACK = 50;
const PAGE_MAX = 500;
/** The next page loads when this few rows remain below the visible ones. */
const AHEAD = 200;
/** A costly list stops after this many pages that were not full. */
const SHORT_PAGES_MAX = 20;

/** `isCostly`: each page makes the fleet read from disk, so none is refetched, and a search does not go on without end. */
export function usePages<Row>(
  path: string,
  query: Query,
  keyOf: (row: Row) => string,
  { isCostly = false } = {},
): Pages<Row> {
  const entry = at.value;
  const key = JSON.stringify([path, query, entry]);
  const reader = useMemo(
    () => new PageReader(key, { path, query: { ...query, at: entry }, keyOf, isCostly }),
    [key],
  );
  useEffect(() => {
    void reader.follow({ isOnce: isCostly || entry !== null });
    return () => reader.close();
  }, [reader]);
  const latest = useRef<Pages<Row> | null>(null);
  const shown = reader.shown.value;
  // Do not carry an empty result over to a new query.
  if (
    shown.isEmpty !== null ||
    shown.goOn !== null ||
    latest.current === null ||
    latest.current.isEmpty === true
  )
    latest.current = shown;
  return latest.current;
}

interface Question<Row> {
  readonly path: string;
  readonly query: Query;
  readonly keyOf: (row: Row) => string;
  readonly isCostly: boolean;
}

class PageReader<Row> {
  readonly shown;
  readonly #question: Question<Row>;
  readonly #ended = new AbortController();
  #leaves: readonly Leaf<Row>[] = [];
  #sight = { first: 0, last: 0 };
  #isLoading = false;
  #shortPages = 0;

  constructor(key: string, question: Question<Row>) {
    this.#question = question;
    this.shown = signal<Pages<Row>>({
      key,
      rows: [],
      total: null,
      statistics: undefined,
      unindexed: 0,
      problem: null,
      isEmpty: null,
      goOn: null,
      see: (first, last) => {
        this.#sight = { first, last };
        void this.#loadNext();
      },
    });
  }

  follow({ isOnce }: { readonly isOnce: boolean }): Promise<void> {
    const ask = async (): Promise<ReadOutcome> => {
      let isAnswered = true;
      for (const { cursor, rows } of this.#inSight()) {
        const limit = Math.min(PAGE_MAX, Math.max(PAGE, rows.length + SLACK));
        isAnswered = (await this.#load({ cursor, limit })) !== 'failed' && isAnswered;
      }
      await this.#loadNext();
      return isAnswered ? 'settled' : 'failed';
    };
    return repeat(ask, { isOnce, ended: this.#ended.signal });
  }

  close(): void {
    this.#ended.abort();
  }

  #inSight(): readonly Leaf<Row>[] {
    let end = 0;
    const { first, last } = this.#sight;
    const leaves = this.#leaves.filter(({ rows }) => {
      const start = end;
      end += rows.length;
      return start <= last && end > first;
    });
    return leaves.length > 0 ? leaves : [{ cursor: null, rows: [], next: null }];
  }

  async #loadNext(): Promise<void> {
    const cursor = this.#leaves.at(-1)?.next ?? null;
    if (this.#isLoading || cursor === null || this.shown.value.rows.length > this.#sight.last + AHEAD) return;
    if (this.#question.isCostly && this.#shortPages >= SHORT_PAGES_MAX) {
      if (this.shown.value.goOn === null)
        this.shown.value = { ...this.shown.value, goOn: () => this.#goOn() };
      return;
    }
    this.#isLoading = true;
    // Pages grow as the user scrolls further.
    const limit = Math.min(PAGE_DEEP, Math.max(PAGE, this.shown.value.rows.length));
    const outcome = await this.#load({ cursor, limit });
    this.#isLoading = false;
    if (outcome === 'read') await this.#loadNext();
  }

  #goOn(): void {
    this.#shortPages = 0;
    this.shown.value = { ...this.shown.value, goOn: null };
    void this.#loadNext();
  }

  /** Loads one page. `failed` means that a retry may succeed. Errors are stored in `shown`. */
  async #load(of: {
    readonly cursor: string | null;
    readonly limit: number;
  }): Promise<'read' | 'refused' | 'failed'> {
    const { path, query, keyOf } = this.#question;
    try {
      const page = await read<Page<Row>>(path, { ...query, ...of }, this.#ended.signal);
      if (page.items.length < of.limit) this.#shortPages += 1;
      const leaf = { cursor: of.cursor, rows: page.items, next: page.next_cursor };
      this.#leaves = renew(this.#leaves, leaf, keyOf);
      const rows = this.#leaves.flatMap((each) => each.rows);
      const { total, statistics, unindexed = 0 } = page;
      this.shown.value = {
        ...this.shown.value,
        rows,
        total,
        statistics,
        // Each page of a costly list is read once, and counts only what it has passed.
        unindexed: unindexed + (this.#question.isCostly ? this.shown.value.unindexed : 0),
        problem: null,
        // An empty page of a search that goes on says nothing yet.
        isEmpty:
          rows.length === 0 && page.next_cursor !== null ? this.shown.value.isEmpty : rows.length === 0,
      };
      clearFailure(this.#ended.signal);
      return 'read';
    } catch (error) {
      if (this.#ended.signal.aborted) return 'refused';
      const { problem, isFinal } = failureOf(error);
      const { rows } = this.shown.value;
      if (!isFinal) noteFailure(this.#ended.signal, problem, rows.length > 0);
      // The notice speaks for rows that stay.
      if (isFinal || rows.length === 0)
        this.shown.value = { ...this.shown.value, problem, isEmpty: rows.length === 0 };
      return isFinal ? 'refused' : 'failed';
    }
  }
}
