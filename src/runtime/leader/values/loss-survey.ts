/**
 * Finds out what the value stream has lost, for `accept-loss`. No single answer counts, since nats-server reports a message as missing
 * whenever it cannot load it, and a replica without a leader describes its own, possibly lagging copy. Every step throws `Abandoned` when
 * the answers prove nothing.
 */
import type { Findings } from '../../../domain/cold/losses.ts';
import { lacksAny, lowestLive } from '../../../domain/values/apply-values.ts';
import { bytesInMemoryOf } from '../../../domain/values/cold-logs.ts';
import { bySequence, needsOfSegments, needsOfRecords } from '../../../domain/values/needs.ts';
import type { Need } from '../../../domain/values/values-model.ts';
import { mismatchOf, type StreamFacts } from '../../../domain/values/stream-capacity.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { OpenOutcome } from '../../../ports.ts';
import { Abandoned, answerTo, attempt, inLanes, type Coroutine } from '../../../coroutine.ts';
import { needsInPacks, partIn } from '../../values/records.ts';
import { tasksInPack } from './packs.ts';
import type { StreamKeeper, ValuesLeader } from './stream-keeper.ts';

/** A stream that does not match the ledger is described this often. All of it must fit into one try of a client's request. */
const LOOKS = 3;
const LOOK_PAUSE_MS = 400;
const LANES = 4;
/** How often one read may go unanswered. */
const TRIES = 3;
const TRY_PAUSE_MS = 1_000;
/** A missing message is asked for once more after this long, by which time nats-server has dropped an idle block from its cache. */
const SECOND_OPINION_MS = 11_000;
/** The largest storage block of nats-server. One damaged byte can make all of a block unreadable, but no more. */
const BLOCK_BYTES = 8_388_608;
/** Messages that are tried as proof that the server can read, spread over the stream. */
const WITNESSES = 16;

export class LossSurvey {
  /** The live messages that have been read, and their number. */
  readonly progress = { read: 0, total: 0 };
  readonly #leader: ValuesLeader;
  readonly #keeper: StreamKeeper;
  readonly #isWanted: () => boolean;
  /** The encryption keys whose messages count as unreadable. Any other missing key ends the survey. */
  readonly #lostKeys: readonly string[];
  /** The messages that the latest read did not return. */
  readonly #missing = new Set<number>();
  /** The oldest live message that the server has returned. */
  #oldestRead = Infinity;

  constructor(
    leader: ValuesLeader,
    keeper: StreamKeeper,
    isWanted: () => boolean,
    lostKeys: readonly string[] = [],
  ) {
    this.#lostKeys = lostKeys;
    this.#leader = leader;
    this.#keeper = keeper;
    this.#isWanted = isWanted;
  }

  /** Compares only the stream's range with the ledger. */
  *ofRange(): Coroutine<Findings> {
    const { state } = this.#leader;
    const { last = 0, id } = state.valueStream ?? {};
    const found = yield* this.#keeper.inspect();
    const findings = { found, last, unreadable: [] };
    if (mismatchOf(state, found, last) === null) return findings;
    for (let look = 1; look < LOOKS; look += 1) {
      yield* this.#keeper.pause(LOOK_PAUSE_MS);
      const again = yield* this.#keeper.inspect();
      if (again?.id !== found?.id || again?.first !== found?.first || again?.last !== found?.last)
        throw new Abandoned('nats-server describes the stream differently each time');
    }
    if (found !== null && found.id !== id) return findings;
    // Only the stream's leader answers a read.
    for (const sequence of new Set([Math.min(lowestLive(state), last), last]))
      if (sequence > 0 && lacksAny(found, [{ sequence }]) && (yield* this.#read(sequence)) !== null)
        throw new Abandoned(`nats-server returns message ${sequence}, which it says the stream lacks`);
    return findings;
  }

  /** Also reads every live record within that range. */
  *ofRecords(): Coroutine<Findings> {
    const { state } = this.#leader;
    const before = yield* this.ofRange();
    const { found } = before;
    if (found === null || found.id !== state.valueStream?.id) return before;
    const suspects = yield* this.#scan(found);
    const inPacks = yield* needsInPacks(state, suspects, () => this.#keeper.pause(0));
    const inValues = needsOfRecords(state).filter(({ part }) => suspects.has(part.sequence));
    let unreadable = yield* this.#confirm([...inValues, ...inPacks], found);
    if (this.#missing.size > 0) {
      yield* this.#keeper.pause(SECOND_OPINION_MS);
      unreadable = yield* this.#confirm(unreadable, found);
    }
    const after = yield* this.ofRange();
    const wasShorter = mismatchOf(state, found, before.last) !== null;
    const isShorter = mismatchOf(state, after.found, after.last) !== null;
    // A restore deletes the stream first.
    if (after.found?.id !== found.id || isShorter !== wasShorter)
      throw new Abandoned('the stream has changed while it was read');
    return { ...after, unreadable };
  }

  /** Reads each live message once, and returns those that may have a flaw. Only these need a search of all tasks. */
  *#scan(found: StreamFacts): Coroutine<Set<number>> {
    const { state } = this.#leader;
    const records = bySequence(needsOfRecords(state));
    const live = [...new Set([...records.keys(), ...state.packs.keys()])]
      .filter((sequence) => !lacksAny(found, [{ sequence }]))
      .sort((a, b) => a - b);
    this.progress.total = live.length;
    const suspects = new Set<number>();
    const check = function* (this: LossSurvey, sequence: number): Coroutine<void> {
      const message = yield* this.#read(sequence);
      this.progress.read += 1;
      if (message === null) this.#missing.add(sequence);
      else this.#oldestRead = Math.min(this.#oldestRead, sequence);
      const listed = message && (state.packs.has(sequence) ? this.#listedIn(sequence, message) : []);
      const needs = listed && [...listed, ...(records.get(sequence) ?? [])];
      if (needs === null || needs.some(({ part }) => typeof partIn(message, part) === 'string'))
        suspects.add(sequence);
    };
    yield* inLanes(live.values(), LANES, check.bind(this));
    return suspects;
  }

  /** The parts that tasks in memory have in a pack, or null if its list of tasks does not account for them all. */
  #listedIn(sequence: number, pack: Uint8Array): Need[] | null {
    const { tasks, packs } = this.#leader.state;
    const needs = tasksInPack(pack)
      .flatMap((id) => tasks.peek(id) ?? [])
      .flatMap(needsOfSegments)
      .filter(({ part }) => part.sequence === sequence);
    return sumOf(needs, ({ part }) => part.length) === bytesInMemoryOf(packs.get(sequence)) ? needs : null;
  }

  /** Reads these again, and returns those that still fail. The server must be able to read, both before and after. */
  *#confirm(needs: readonly Need[], found: StreamFacts): Coroutine<Need[]> {
    if (this.#missing.size > 0) yield* this.#checkServer(found);
    this.#missing.clear();
    const unreadable: Need[] = [];
    for (const [sequence, inMessage] of bySequence(needs)) {
      const message = yield* this.#read(sequence);
      if (message === null) this.#missing.add(sequence);
      for (const need of inMessage) {
        const flaw = partIn(message, need.part);
        if (typeof flaw !== 'string') continue;
        unreadable.push(need);
        this.#keeper.damage.note(sequence, flaw, need.part);
      }
    }
    if (this.#missing.size === 0) return unreadable;
    const missingBytes = sumOf(unreadable, ({ part }) =>
      this.#missing.has(part.sequence) ? part.length : 0,
    );
    // A server that cannot load blocks still returns those in its cache.
    if (missingBytes > BLOCK_BYTES && 2 * this.#missing.size > this.progress.total)
      throw cannotRead(`${this.#missing.size} of ${this.progress.total} messages are missing`);
    yield* this.#checkServer(found);
    return unreadable;
  }

  /** Throws unless the server shows that a missing message is not its own failure. */
  *#checkServer({ first, last }: StreamFacts): Coroutine<void> {
    // A read from the cache needs no file descriptor, but a new connection does.
    const opened = yield* answerTo<OpenOutcome>((done) => this.#leader.options.ledger.connect(done));
    if (opened.kind !== 'opened')
      throw new Abandoned('nats-server takes no new connection, so it may be unable to open files too');
    opened.connection.close();
    const spread = Array.from({ length: WITNESSES + 1 }, (_, i) =>
      Math.round(first + (i * (last - first)) / WITNESSES),
    );
    const lease = this.#keeper.writes.lease();
    try {
      // A stream of one message has no other that could be read.
      const others = first === last ? [yield* lease.write(Uint8Array.of(0))] : spread;
      for (const sequence of new Set([this.#oldestRead, ...others]))
        if (sequence < Infinity && !this.#missing.has(sequence) && (yield* this.#read(sequence)) !== null)
          return;
    } finally {
      lease.end();
    }
    throw cannotRead('it returns no other message of the stream');
  }

  *#read(sequence: number): Coroutine<Uint8Array | null> {
    for (let tries = 1; ; tries += 1) {
      if (!this.#isWanted()) throw new Abandoned('nobody waits for the answer');
      const read = yield* attempt(this.#keeper.storedMessage(sequence));
      if (read === null || read instanceof Uint8Array) return read;
      if (read.missingKey !== undefined && this.#lostKeys.includes(read.missingKey)) return new Uint8Array(0);
      if (tries === TRIES || read.missingKey !== undefined) throw new Abandoned(read.reason);
      yield* this.#keeper.pause(TRY_PAUSE_MS);
    }
  }
}

function cannotRead(evidence: string): Abandoned {
  return new Abandoned(
    `nats-server cannot read other stored records either (${evidence}); check its log, disk and limit of open files. If the whole stream is lost for good, delete it first`,
  );
}
