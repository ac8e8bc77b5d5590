/**
 * Scans the columns of the cold blocks for the leader's lists, counts and bulk changes, in slices between which the leader does other work.
 *
 * A scan goes through the blocks in the order of their ids. A task that goes cold meanwhile, or whose block is merged, gets a block with
 * a higher id, and one that is recalled is taken out of the matches. So whenever no block is left, the matches are exact for the present
 * state. Recent scans are kept, so the next page or batch only has to scan the blocks that are new.
 */
import { answerTo, type Coroutine } from '../../../coroutine.ts';
import type { Block } from '../../../domain/archive/archive-model.ts';
import { addressOfName } from '../../../domain/archive/addresses.ts';
import { problem, type Problem } from '../../../domain/base/errors.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { present } from '../../../lib/assert.ts';
import type { Clock } from '../../../ports.ts';
import type { Directory } from '../../archive/directory.ts';
import { Timeout } from '../../messaging/timeout.ts';
import { ColdMatches, type ColdSearch } from './cold-matches.ts';
import { coldFilterNames } from './column-filter.ts';

export interface ColumnSource {
  readonly clock: Clock;
  /** For tests: a slice is one block, so that a small fleet changes during its scans. */
  readonly isEager: boolean;
  readonly directory: () => Pick<Directory, 'columnsOf' | 'coldIdOf' | 'lookup' | 'covers'>;
}

interface Scan {
  readonly search: ColdSearch;
  readonly matches: ColdMatches;
  /** Of the blocks that existed at its start, those that it has yet to visit. Each is looked up when its turn comes. */
  readonly ahead: Iterator<Block, undefined>;
  /** The id of the first later block that it has yet to visit. */
  next: number;
  /** Monotonic time. */
  usedAt: number;
  /** While any request waits, the scan is in the queue. */
  readonly waiting: ((failure: Problem | null) => void)[];
}

/** The work of one slice, in rows. A block counts as `BLOCK_WORK` more, and a row whose texts are decoded as `TEXT_WORK`. */
const SLICE_WORK = 250_000;
const BLOCK_WORK = 32;
const TEXT_WORK = 8;
const SCANS_MAX = 16;
const KEPT_MS = 60_000;
const WAITING_MAX = 1_000;
/** A count by a field keeps each value in memory. */
const VALUES_MAX = 1_000_000;

const tooMany = problem('LIMIT_REACHED', 'too many lists are searching the cold tasks; retry later');
const loading = problem(
  'LIMIT_REACHED',
  'the leader has yet to load the directory of the cold tasks; retry later',
);
const tooVaried = problem('TOO_LARGE', `by would count more than ${VALUES_MAX} values; add a filter`);

export class ColdScans {
  readonly #state: FleetState;
  readonly #source: ColumnSource;
  /** By their keys, the least recently used first. */
  readonly #scans = new Map<string, Scan>();
  /** The keys of the scans for which requests wait. */
  readonly #queue = new Set<string>();
  readonly #timer: Timeout;
  #coldTasks: number;

  constructor(state: FleetState, source: ColumnSource) {
    this.#state = state;
    this.#source = source;
    this.#timer = new Timeout(source.clock);
    this.#coldTasks = state.coldTasks;
  }

  /** The matches in the present state, if one slice completes them. They stay exact until the next block is written. */
  peek(search: ColdSearch): ColdMatches | 'unfinished' | Problem {
    const key = keyOf(search);
    const scan = this.#scanFor(key, search);
    if (scan === null) return tooMany;
    if (this.#queue.has(key)) return 'unfinished';
    const outcome = this.#advance(key, scan);
    return outcome === 'done' ? scan.matches : outcome;
  }

  /** Resumes at a moment when `peek` has the matches, or with the reason why it will not. */
  *finish(search: ColdSearch): Coroutine<Problem | null> {
    const key = keyOf(search);
    const scan = this.#scanFor(key, search);
    if (scan === null || scan.waiting.length >= WAITING_MAX) return tooMany;
    return yield* answerTo<Problem | null>((done) => {
      scan.waiting.push(done);
      this.#queue.add(key);
      this.#schedule();
    });
  }

  /** Call after the event has been applied. */
  touch(event: LedgerEvent): void {
    const { coldTasks, tasks } = this.#state;
    const hasShrunk = coldTasks < this.#coldTasks;
    this.#coldTasks = coldTasks;
    if (!hasShrunk || this.#scans.size === 0) return;
    const isRecall = event.type === 'archive.recalled' && event.row.kind === 'cold';
    const task = isRecall ? tasks.get(event.row.id) : undefined;
    const oldest = this.#source.clock.now() - KEPT_MS;
    for (const [key, scan] of this.#scans) {
      // Otherwise rows were lost, and nothing tells which.
      if (task === undefined) this.#restart(key, scan);
      else if (scan.usedAt < oldest && !this.#queue.has(key)) this.#scans.delete(key);
      else scan.matches.remove(task);
    }
  }

  close(): void {
    this.#timer.clear();
  }

  /** Null if there is no space for another scan. */
  #scanFor(key: string, search: ColdSearch): Scan | null {
    let scan = this.#scans.get(key);
    this.#scans.delete(key);
    if (scan === undefined || (scan.matches.leading?.isDepleted === true && !this.#queue.has(key))) {
      if (this.#scans.size >= SCANS_MAX) {
        const idle = this.#scans.keys().find((each) => !this.#queue.has(each));
        if (idle === undefined) return null;
        this.#scans.delete(idle);
      }
      scan = this.#begin(search);
    }
    scan.usedAt = this.#source.clock.now();
    this.#scans.set(key, scan);
    return scan;
  }

  #begin(search: ColdSearch): Scan {
    const { blocks, blocksCreated: next } = this.#state;
    const ahead = this.#blocksOfName(search) ?? blocks.values();
    return { search, matches: new ColdMatches(search, this.#idOf), ahead, next, usedAt: 0, waiting: [] };
  }

  /** The directory knows the few blocks that may have a name. Undefined if all must be scanned. */
  #blocksOfName({ filter: { name, type } }: ColdSearch): Scan['ahead'] | undefined {
    if (name === undefined) return undefined;
    const [{ blocks, coldTypes }, directory] = [this.#state, this.#source.directory()];
    const addresses = (type === undefined ? [...coldTypes.keys()] : [type]).map((each) =>
      addressOfName(each, name),
    );
    if (!addresses.every((address) => directory.covers(address))) return undefined;
    return addresses
      .map((address) => directory.lookup(address))
      .flatMap((found) => (found.kind === 'maybe' ? found.places : []))
      .values()
      .map(({ block }) => blocks.get(block))
      .filter((block) => block !== undefined);
  }

  readonly #idOf = (ordinal: number): TaskId =>
    present(this.#source.directory().coldIdOf(ordinal), 'a cold task that was found');

  #schedule(): void {
    if (this.#timer.isSet || this.#queue.size === 0) return;
    this.#timer.set(1, () => {
      const [key = ''] = this.#queue;
      const scan = this.#scans.get(key);
      this.#queue.delete(key);
      const outcome = scan && this.#advance(key, scan);
      if (outcome === 'unfinished') this.#queue.add(key);
      else
        for (const done of scan?.waiting.splice(0) ?? []) done(outcome === 'done' ? null : (outcome ?? null));
      this.#schedule();
    });
  }

  /** Scans one slice. A scan that fails is forgotten. */
  #advance(key: string, scan: Scan): 'done' | 'unfinished' | Problem {
    const { filter, by, window } = scan.search;
    const decodes = (filter.search ?? filter.text ?? by ?? window) !== undefined;
    const directory = this.#source.directory();
    const workMax = this.#source.isEager ? BLOCK_WORK : SLICE_WORK;
    for (let work = 0; work < workMax; work += 1) {
      const block = this.#nextBlock(scan);
      if (block === 'none') return 'done';
      if (block?.kind !== 'cold' || (filter.type ?? block.type) !== block.type) continue;
      const columns = directory.columnsOf(block);
      if (columns !== undefined) scan.matches.addBlock(block, columns);
      if (columns === undefined || scan.matches.byValue.size > VALUES_MAX) {
        this.#scans.delete(key);
        return columns === undefined ? loading : tooVaried;
      }
      work += BLOCK_WORK + block.rows * (decodes ? TEXT_WORK : 1);
    }
    return 'unfinished';
  }

  /** Undefined for a block that is gone. */
  #nextBlock(scan: Scan): Block | undefined | 'none' {
    const { blocks, blocksCreated } = this.#state;
    const { value: block } = scan.ahead.next();
    if (block !== undefined) return block.id < scan.next ? block : undefined;
    if (scan.next === blocksCreated) return 'none';
    scan.next += 1;
    return blocks.get(scan.next - 1);
  }

  #restart(key: string, scan: Scan): void {
    if (this.#queue.has(key)) this.#scans.set(key, { ...this.#begin(scan.search), waiting: scan.waiting });
    else this.#scans.delete(key);
  }
}

/** A filter is usually a whole request, whose other fields differ from page to page. */
function keyOf({ filter, by, window }: ColdSearch): string {
  return JSON.stringify([coldFilterNames.map((name) => filter[name]), by, window]);
}
