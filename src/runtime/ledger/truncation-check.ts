/**
 * Detects a truncated or deleted ledger. Snapshots outlive the ledger, so a snapshot beyond its last sequence proves that entries
 * were lost. A starting process runs this check once, before it may campaign.
 *
 * The check never removes a snapshot; that is left to an operator. A broker fail-over can hide the newest entries briefly, so a
 * finding must persist for `patienceMs`. If the snapshot store is unreadable for that long, the check passes.
 */
import { ConclaveError } from '../../domain/base/errors.ts';
import { found, type Streak } from '../../lib/streak.ts';
import type { Clock, LedgerConnection, StoredSnapshot } from '../../ports.ts';
import { unreadableText } from '../../domain/health/ledger-fault-text.ts';
import { Abandoned, answerTo, attempt, available, run, type Coroutine } from '../../coroutine.ts';
import { decodeEntry } from '../../wire/encoding/entry.ts';
import type { Subjects } from '../../wire/subjects.ts';
import type { Log } from '../messaging/log.ts';
import { readBack } from './snapshot-loader.ts';

export interface TruncationCheckOptions {
  readonly clock: Clock;
  readonly subjects: Subjects;
  readonly log: Log;
  /** Must exceed a broker fail-over. */
  readonly patienceMs: number;
  readonly onBroken: (error: ConclaveError) => void;
}

type Done = (isClear: boolean) => void;

/** `lost`: the snapshot covers entries beyond `last`. `unread`: the ledger did not answer. */
type Verdict =
  | { readonly kind: 'clear' | 'unread' }
  | { readonly kind: 'lost'; readonly snapshot: StoredSnapshot; readonly last: number };

export class TruncationCheck {
  readonly #options: TruncationCheckOptions;
  #isClear = false;
  #lost: Streak | null = null;
  #unknown: Streak | null = null;

  constructor(options: TruncationCheckOptions) {
    this.#options = options;
  }

  /** `isClear` is true once the check has passed. Otherwise call again later. */
  look(connection: LedgerConnection, done: Done): void {
    if (this.#isClear) {
      done(true);
      return;
    }
    run(attempt(this.#judge(connection)), (verdict) => {
      if (verdict.kind === 'clear') this.#isClear = true;
      if (verdict.kind === 'unavailable') this.#unavailable(verdict.reason, done);
      else if (verdict.kind === 'lost') this.#isLost(verdict.snapshot, verdict.last, done);
      else done(verdict.kind === 'clear');
    });
  }

  /** Examines the snapshots beyond the ledger's end, newest first. */
  *#judge(connection: LedgerConnection): Coroutine<Verdict> {
    const { log } = this.#options;
    // List snapshots before reading the last sequence, so a concurrent snapshot does not look like truncation.
    const store = connection.snapshots;
    const { snapshots, unreadable = [] } = available(yield* answerTo(store.listSnapshots.bind(store)));
    const bounds = yield* answerTo(connection.readBounds.bind(connection));
    if (bounds.kind === 'unavailable') return { kind: 'unread' };
    const { last } = bounds;
    for (const snapshot of snapshots.filter(({ sequence }) => sequence > last).reverse()) {
      const restored = yield* readBack(store, snapshot, log);
      // A snapshot that cannot be restored proves nothing.
      if (restored === null) continue;
      if (last === 0) return { kind: 'lost', snapshot, last };
      const { genesis } = restored.state;
      const read = yield* answerTo(connection.readSlot.bind(connection, last));
      if (read.kind === 'unavailable') return { kind: 'unread' };
      // A missing last entry also counts as loss, though it may only be hidden temporarily.
      if (read.kind !== 'entry' || decodeEntry(read.data)?.genesis === genesis)
        return { kind: 'lost', snapshot, last };
      // The other ledger cannot be recovered from here, so only alert the operator.
      log.error(
        { snapshot: snapshot.name, genesis },
        'found a snapshot that belongs to a different ledger; was the ledger replaced?',
      );
    }
    const beyond = unreadable.find(({ sequence }) => sequence > last);
    if (beyond !== undefined) throw new Abandoned(unreadableText(`snapshot ${beyond.name}`));
    return { kind: 'clear' };
  }

  #isLost(snapshot: StoredSnapshot, last: number, done: Done): void {
    const { clock, log, patienceMs, onBroken } = this.#options;
    const now = clock.now();
    this.#lost = found(this.#lost, { now, gapMsMax: patienceMs });
    if (this.#lost.since === now)
      log.error({ last, snapshot: snapshot.name }, 'a snapshot is beyond the end of the ledger: waiting');
    if (now - this.#lost.since < patienceMs) done(false);
    else onBroken(new ConclaveError('LEDGER_BROKEN', this.#adviceOn(snapshot, last)));
  }

  #adviceOn({ name, sequence }: StoredSnapshot, last: number): string {
    const { stream, snapshotStream, snapshot } = this.#options.subjects;
    const restore = `inspect ${stream} and ${snapshotStream}, and restore ${stream} from a backup`;
    if (last === 0)
      return `the ledger is empty, but there is a snapshot of its entry ${sequence}: the stream was deleted or recreated; ${restore}, or, to start over without its data, delete the snapshots as well: \`nats stream rm ${snapshotStream}\``;
    return `the ledger ends at entry ${last}, but there is a snapshot of its entry ${sequence}: the stream was restored from an older backup, or has lost its end; ${restore}, or, to continue without the lost entries, remove that snapshot: \`nats stream purge ${snapshotStream} --subject '${snapshot(name)}'\``;
  }

  #unavailable(reason: string, done: Done): void {
    const { clock, log, patienceMs } = this.#options;
    const now = clock.now();
    this.#unknown = found(this.#unknown, { now, gapMsMax: patienceMs });
    if (now - this.#unknown.since >= patienceMs) {
      log.warn({ reason }, 'the snapshots cannot be read: skipping the truncation check');
      this.#isClear = true;
    }
    done(this.#isClear);
  }
}
