/** Checks that read the ledger: whether snapshots cover the purged entries, and how often leaders were lost recently. */
import type { Entry } from '../../domain/base/events.ts';
import { ConclaveError } from '../../domain/base/errors.ts';
import { NewerFormat } from '../../domain/formats/format.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { UNREADABLE_REMEDY } from '../../domain/health/ledger-fault-text.ts';
import {
  Unreadable,
  usableSnapshots,
  type LedgerSource,
  newestBase,
  unshortened,
} from '../../runtime/reads/index.ts';
import { withLedger } from '../../sdk/ledger/with-ledger.ts';
import type { ConnectOptions } from '../../index.ts';
import { decodeEntry, recordOf } from '../../wire/encoding/entry.ts';
import { error, GIVE_KEYS, ok, unknown, warning, type Finding } from './finding.ts';
import type { Diagnostics } from './diagnostics.ts';
import { charts } from '../../../actors/table.ts';
import { HistoryChecker } from '../../domain/checks/history.ts';
import { checkValues } from './check-values.ts';
import type { FleetState } from '../../domain/base/state.ts';

export async function checkLedger(options: ConnectOptions, diagnostics: Diagnostics): Promise<Finding[]> {
  try {
    return await withLedger(options, async (source) => {
      if (source === null) return [];
      const state = await requireKnownFormat(source);
      return [
        await checkSnapshots(source, diagnostics),
        await checkElections(source),
        ...(await checkValues(source, state, diagnostics, () => requireKnownFormat(source))),
      ];
    });
  } catch (failure) {
    if (failure instanceof NewerFormat)
      return [
        error(
          'format',
          failure.message,
          'install the release that the fleet runs; leave the streams as they are',
        ),
      ];
    // A misconfigured stream has its own finding.
    if (failure instanceof ConclaveError && failure.code === 'LEDGER_MISCONFIGURED') return [];
    const reason = errorMessage(failure);
    if (failure instanceof ConclaveError && failure.code === 'NO_KEY')
      return [error('ledger entries', reason, GIVE_KEYS)];
    if (failure instanceof Unreadable)
      return [
        error('ledger entries', reason, 'without a healthy replica, restore the streams from a backup'),
      ];
    return [
      unknown('snapshots', `the ledger was not read: ${reason}`, 'see the result for the ledger stream'),
    ];
  }
}

/** A snapshot is overdue after this many times `snapshotEntries`. */
const OVERDUE = 3;

async function checkSnapshots(source: LedgerSource, { settings }: Diagnostics): Promise<Finding> {
  const check = 'snapshots';
  // List snapshots before reading the last sequence, so that a concurrent snapshot does not look like truncation.
  const listed = await source.snapshots();
  const { first, last } = await source.ends();
  const newest = listed.at(-1)?.sequence ?? 0;
  if (newest > last) return beyond(newest, last);
  if (last === 0) return ok(check, 'none yet: the ledger is empty');
  if (first > last) return uncovered(first);
  // Snapshots older than the ledger's first entry are not needed; the next snapshot removes them.
  const needed = listed.filter(({ sequence }) => sequence + 1 >= first);
  let usable = 0;
  for await (const _ of usableSnapshots(source, needed, first)) usable += 1;
  const found = `${usable} usable of ${listed.length}; the ledger has entries ${first} to ${last}`;
  if (source.unreadableSnapshot !== null)
    return (first > 1 && usable === 0 ? error : warning)(
      check,
      `${found}; nats-server holds snapshot ${source.unreadableSnapshot}, but cannot read it`,
      UNREADABLE_REMEDY,
    );
  if (first > 1 && usable === 0) return uncovered(first);
  if (usable < needed.length)
    return warning(
      check,
      found,
      'no action is needed while other snapshots are usable; check the log of the leader if this persists',
    );
  const entries = last - newest;
  if (entries <= OVERDUE * settings.snapshotEntries) return ok(check, found);
  return warning(
    check,
    `${found}; none for ${entries} entries`,
    'check that an electable agent is running; its log says why no snapshot is saved',
  );
}

function beyond(newest: number, last: number): Finding {
  return error(
    'snapshots',
    `a snapshot covers entry ${newest}, but the ledger ends at ${last}: the stream was deleted, replaced or restored from an older backup`,
    'restore the ledger from a backup; to start over or continue without the lost entries, remove these snapshots: docs/internals/failure-modes.md',
  );
}

function uncovered(first: number): Finding {
  return error(
    'snapshots',
    `the ledger begins at entry ${first}, and no snapshot covers the earlier entries: new agents cannot join`,
    "restore the ledger and the other streams from a backup, or stop all agents and delete the streams with `nats stream rm`, which loses the fleet's tasks",
  );
}

/** Number of most recent entries examined. */
const ENTRIES_MAX = 5_000;
const LATELY_MS = 300_000;
const ELECTIONS_MANY = 3;

/** Counts terms that began because the leader was lost, not requested elections. */
async function checkElections(source: LedgerSource): Promise<Finding> {
  const { first, last } = await source.ends();
  const starts: { readonly at: number; readonly cause: string }[] = [];
  let at = 0;
  await source.read({ from: Math.max(first, last - ENTRIES_MAX + 1), to: last }, (_, data) => {
    const entry = decodeEntry(data);
    if (entry === null) return 'enough';
    at = entry.at;
    const cause = causeOf(entry);
    if (cause !== null) starts.push({ at, cause });
    return 'more';
  });
  const lately = starts.filter((each) => each.at > at - LATELY_MS);
  const found = `${lately.length} leaders were lost in the last 5 minutes of the ledger`;
  if (lately.length < ELECTIONS_MANY) return ok('elections', found);
  const causes = [...new Set(lately.map(({ cause }) => cause))].join(', ');
  const advice =
    'leader.silent: give leaders more CPU or a larger leaderSilenceMs; leader.gone: check why their processes exit';
  return warning('elections', `${found} (${causes})`, advice);
}

function causeOf({ events: [head] }: Entry): string | null {
  return head?.type === 'term.started' && head.cause.startsWith('leader.') ? head.cause : null;
}

/**
 * Checks that this release can read the ledger to its end, and returns the state there.
 * Throws `NewerFormat` if a newer release has written to the ledger. Other faults are left to the other checks.
 */
function requireKnownFormat(source: LedgerSource): Promise<FleetState> {
  return unshortened(async () => {
    const { first, last } = await source.ends();
    await source.requireReadable(last);
    const checker = new HistoryChecker(charts);
    const base = await newestBase(source, { first, last });
    if (base !== null) checker.begin(base);
    const from = checker.state.sequence + 1;
    if (from < first) return checker.state;
    await source.read({ from, to: last }, (sequence, data) => {
      checker.add(recordOf(sequence, data));
      return checker.newerFormat === null ? 'more' : 'enough';
    });
    if (checker.newerFormat !== null) throw checker.newerFormat;
    return checker.state;
  });
}
