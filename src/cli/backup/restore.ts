/**
 * Restores a fleet. The backup is checked before any server is changed. Each stream is then uploaded closed to writes, the ledger last.
 * Once all have their ranges and replicas, they are opened, again the ledger last. Until that one request, no agent can use any of
 * them, and another restore may replace them.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { ConclaveError } from '../../domain/base/errors.ts';
import { given } from '../../domain/base/fields.ts';
import {
  deleteStream,
  describeStream,
  forbidden,
  rangeOf,
  updateStream,
  type StreamDescription,
} from '../../nats/backup/stream-admin.ts';
import { formatOf } from '../../nats/backup/stream-archive.ts';
import { uploadStream, type ShowBytes } from '../../nats/backup/stream-transfer.ts';
import { realRandom } from '../../nats/random.ts';
import { isAtLeast } from '../../nats/server/server-version.ts';
import { findHold, holdCreation } from '../../nats/streams/creation-hold.ts';
import { objectAt, type Json } from '../../nats/streams/jetstream-api.ts';
import { restoreMarkIn, withRestoreMark, type RestoreMark } from '../../nats/streams/restore-mark.ts';
import { closed, closureOf } from '../../nats/streams/restore-subjects.ts';
import type { StreamConfig, StreamPlacement } from '../../nats/streams/stream-config.ts';
import { ledgerLast, streamTable, type StreamKind } from '../../nats/streams/stream-table.ts';
import {
  checkDigests,
  damagedBackup,
  readCopies,
  readManifest,
  type Copies,
  type MessageRange,
  type MessageRanges,
  type StreamCopy,
} from './backup-folder.ts';
import { clearTarget } from './clear-target.ts';
import { reportOf, type BackupReport, type Job } from './job.ts';
import { Inconsistent, verifyCopies } from './verify-copies.ts';

export interface RestoreOptions {
  /** Default: as in the backup. */
  readonly replicas?: number;
  /** An empty one removes the backup's. Default: as in the backup. */
  readonly placement?: StreamPlacement;
  /** Asks the leader to hold the restored fleet until all work is resumed. */
  readonly hold?: true;
  /** Who restores, for the fleet's history. */
  readonly by: string;
}

export interface RestoreReport extends BackupReport {
  /** The streams without data that were deleted first. */
  readonly replaced: readonly string[];
}

interface CheckedBackup {
  readonly at: number;
  readonly copies: Copies;
  readonly ranges: MessageRanges;
}

/** The first release that reads the archives which it writes as lists of messages. */
const MESSAGE_ARCHIVES_FROM = '2.15.0';
const HOLD_WARNING =
  'electable agents of releases before 0.7.0 ignore --hold: if one of them leads, work and timers run at once, so stop or upgrade them';
const POLL_MS = 250;
/** How long a cluster may take to settle a stream. Replicas get another second for each MB. */
const CLUSTER_PATIENCE_MS = 60_000;

/** No agent creates a ledger while this runs. */
export async function restore(job: Job, choices: RestoreOptions): Promise<RestoreReport> {
  const { access, fleet } = job;
  const id = realRandom.id();
  // Agents that wait for their ledger yield to a forced request, and another restore does not.
  const other = await findHold(access.bus, { fleet, id, isForced: true });
  if (other.kind === 'held') throw new ConclaveError('CONFLICT', `${other.reason}; nothing was changed`);
  if (other.kind === 'forbidden') throw forbidden(other.reason);
  const reason = `fleet ${fleet} is being restored by ${choices.by}, with \`conclave restore\``;
  const hold = holdCreation(access.bus, { fleet, id, reason });
  try {
    const at = Date.now();
    const backup = await checkBackup(job);
    await checkServer(job, backup.copies);
    const mark = { id, at, backupAt: backup.at, by: choices.by, ...given({ hold: choices.hold }) };
    const configured = { ...backup, copies: withConfigs(backup.copies, choices, mark) };
    if (choices.hold) job.steps.warn(HOLD_WARNING);
    const replaced = await clearTarget(job);
    await writeStreams(job, configured, mark).catch((error: unknown) => {
      if (!(error instanceof ConclaveError)) throw error;
      const message = `${error.message}. The restore is not complete; the next one replaces what it has written`;
      throw new ConclaveError(error.code, message, { cause: error });
    });
    return { ...reportOf(job, configured), replaced };
  } finally {
    hold.close();
  }
}

/** A manifest's digests prove that the files are those which were verified when they were made. Without one, they are verified now. */
async function checkBackup({ folder, fleet, steps }: Job): Promise<CheckedBackup> {
  const manifest = await readManifest(folder);
  if (manifest !== null)
    await steps.run('checking the digests', (show) => checkDigests(folder, manifest, show));
  const copies = await readCopies(folder, fleet, manifest);
  if (manifest !== null) return { at: manifest.at, copies, ranges: manifest.ranges };
  const { ranges, lastAt } = await steps
    .run('verifying the copies', (show) => verifyCopies(copies, fleet, show))
    .catch((error: unknown) => {
      throw error instanceof Inconsistent ? damagedBackup(folder, error.message) : error;
    });
  steps.warn(
    'this backup was made with the nats command, and has no digests of its files: its hash chain, ranges and values are verified, ' +
      "but not the streams' settings; its time is taken from its last entry",
  );
  return { at: Math.floor(lastAt), copies, ranges };
}

async function checkServer({ ports, access }: Job, copies: Copies): Promise<void> {
  const elsewhere = await ports.checkLedgerDomain();
  if (elsewhere !== null) throw elsewhere;
  const server = ports.serverInfo;
  // The version of a server in another domain is not known.
  if (server?.jetstream !== true || (access.jetstreamDomain ?? server.domain) !== server.domain) return;
  if (isAtLeast({ version: server.version, floor: MESSAGE_ARCHIVES_FROM })) return;
  const formats = await Promise.all(Object.values(copies).map(({ path }) => formatOf(path)));
  if (!formats.includes('messages')) return;
  throw new ConclaveError(
    'NATS_TOO_OLD',
    `this backup needs nats-server ${MESSAGE_ARCHIVES_FROM} or newer, like the one that it was taken from, and this one has ${server.version}; nothing was changed`,
  );
}

function withConfigs(copies: Copies, choices: RestoreOptions, mark: RestoreMark): Copies {
  const changed = { ...copies };
  for (const kind of ledgerLast) {
    const copy = copies[kind];
    if (copy === undefined) continue;
    const config = configOf(copy.description.config, choices, mark);
    changed[kind] = { ...copy, description: { ...copy.description, config } };
  }
  return changed;
}

function configOf(backedUp: StreamConfig, choices: RestoreOptions, mark: RestoreMark): StreamConfig {
  const { placement: earlier, ...rest } = backedUp;
  const placement = choices.placement ?? earlier ?? {};
  const isPlaced = Object.keys(placement).length > 0;
  const changed = given({ num_replicas: choices.replicas, placement: isPlaced ? placement : undefined });
  return withRestoreMark({ ...rest, ...changed }, mark);
}

interface StreamToWrite extends StreamCopy {
  readonly kind: StreamKind;
  readonly range: MessageRange;
}

async function writeStreams(job: Job, { copies, ranges }: CheckedBackup, mark: RestoreMark): Promise<void> {
  const { access, steps } = job;
  const streams = ledgerLast.flatMap((kind): StreamToWrite[] => {
    const [copy, range] = [copies[kind], ranges[kind]];
    return copy === undefined || range === undefined ? [] : [{ ...copy, kind, range }];
  });
  for (const stream of streams)
    await steps.run(`restoring the ${streamTable[stream.kind].title}`, (show) => stage(job, stream, show));
  await steps.run('checking the streams and their replicas', async () => {
    for (const stream of streams) await awaitComplete(job, stream, mark);
  });
  for (const { description } of streams) await updateStream(access, description.config);
}

/**
 * If an earlier upload to a cluster was cut off, the cluster keeps the stream's name, but reports no such stream for some seconds. Then
 * it appears, empty and staged, and can be removed.
 */
async function stage(
  { access }: Job,
  { description, path, bytes }: StreamCopy,
  show: ShowBytes,
): Promise<void> {
  const stream = String(description.config['name']);
  const upload = {
    description: { ...description, config: closed(description.config, 'staged') },
    path,
    bytes,
    show,
  };
  const endsAt = performance.now() + CLUSTER_PATIENCE_MS;
  while ((await uploadStream(access, upload)) === 'nameTaken') {
    const found = await describeStream(access, stream);
    if (found !== null && closureOf(found.config) !== 'staged')
      throw new ConclaveError('CONFLICT', `stream ${stream} was created by another process`);
    if (performance.now() > endsAt)
      throw new ConclaveError(
        'TIMEOUT',
        `the cluster does not release the name ${stream}; remove that stream with \`nats stream rm\``,
      );
    await (found === null ? sleep(POLL_MS) : deleteStream(access, stream));
  }
}

/** One server receives an archive, and the other replicas then copy from it. Until they have, the stream is on one disk. */
async function awaitComplete({ access }: Job, written: StreamToWrite, mark: RestoreMark): Promise<void> {
  const { description, range } = written;
  const stream = String(description.config['name']);
  const endsAt = performance.now() + CLUSTER_PATIENCE_MS + Number(description.state['bytes']) / 1_000;
  for (;;) {
    const found = await describeStream(access, stream);
    if (found !== null && restoreMarkIn(found.config)?.id !== mark.id)
      throw new ConclaveError('CONFLICT', `stream ${stream} was replaced by another process`);
    const lack = found === null ? 'is missing' : lackOf(found, range);
    if (lack === null) return;
    if (performance.now() > endsAt) throw new ConclaveError('TIMEOUT', `stream ${stream} ${lack}`);
    await sleep(POLL_MS);
  }
}

/** What a restored stream still lacks, as a phrase that follows its name, or null. */
function lackOf(found: StreamDescription, range: MessageRange): string | null {
  const { first, last, messages } = rangeOf(found);
  if (last !== range.last || (messages > 0 && first > range.first) || (messages === 0 && range.first <= last))
    return `has the messages ${first} to ${last}, and the backup has ${range.first} to ${range.last}`;
  const { replicas: others } = objectAt(found, 'cluster');
  const isCurrent = ({ current, lag = 0 }: Json): boolean => current === true && lag === 0;
  const current = 1 + (Array.isArray(others) ? (others as Json[]) : []).filter(isCurrent).length;
  const wanted = Number(found.config['num_replicas']);
  return current >= wanted ? null : `has ${current} of its ${wanted} replicas`;
}
