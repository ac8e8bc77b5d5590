/**
 * Restores a fleet. The backup and the target are checked first. Each stream is then uploaded closed to writes, the ledger last.
 * Once all have their ranges and replicas, they are opened, again the ledger last. Until that one request, no agent can use any of
 * them, and another restore may replace them.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { ConclaveError } from '../../domain/base/errors.ts';
import { deleteStream, describeStream, forbidden, updateStream } from '../../nats/backup/stream-admin.ts';
import { uploadStream, type ShowBytes } from '../../nats/backup/stream-transfer.ts';
import { realRandom } from '../../nats/random.ts';
import { findHold, holdCreation } from '../../nats/streams/creation-hold.ts';
import { withPrecedence, type Precedence } from '../../nats/streams/precedence.ts';
import { withRestoreMark, type RestoreMark } from '../../nats/streams/restore-mark.ts';
import { closed, closureOf } from '../../nats/streams/restore-subjects.ts';
import { REPLICAS_KEY, type StreamConfig, type StreamPlacement } from '../../nats/streams/stream-config.ts';
import { ledgerLast, streamTable, type StreamKind } from '../../nats/streams/stream-table.ts';
import { awaitReplicas, CLUSTER_PATIENCE_MS } from './await-replicas.ts';
import {
  checkDigests,
  damagedBackup,
  dumpFiles,
  readCopies,
  readManifest,
  type Copies,
  type MessageRange,
  type MessageRanges,
  type StreamCopy,
} from './backup-folder.ts';
import { checkTarget, refusal, type TargetReport } from './check-target.ts';
import { clearTarget } from './clear-target.ts';
import { reportOf, type BackupReport, type Job } from './job.ts';
import { Inconsistent, verifyCopies } from './verify-copies.ts';
import { RAISES_TOKENS } from '../../domain/restores/tokens.ts';
import { NoCapacity } from '../../nats/backup/no-capacity.ts';
import { objectAt } from '../../nats/streams/jetstream-api.ts';
import { isStandalone, REPLICAS_DEFAULT } from '../../nats/streams/stream-plan.ts';

export interface RestoreOptions {
  /** Default: 3, or more if the backup has, and 1 if the servers refuse that. */
  readonly replicas?: number;
  /** An empty one removes the backup's. Default: as in the backup. */
  readonly placement?: StreamPlacement;
  /** Asks the leader to hold the restored fleet until all work is resumed. */
  readonly hold: boolean;
  /** Whether the copy continues if it meets another ledger of its fleet. A restore into another domain must say. */
  readonly supersede?: boolean;
  /** Who restores, for the fleet's history. */
  readonly by: string;
}

export interface RestoreReport extends BackupReport {
  /** The streams without data that were deleted first. */
  readonly replaced: readonly string[];
  /** The streams whose replicas could not be asked whether they have the data. Absent if there are none. */
  readonly unproven?: readonly string[];
}

export type RestoreCheck = BackupReport & Omit<TargetReport, 'doubts'>;

/** `isSingle`: the servers cannot hold the default number of replicas. */
type Choices = RestoreOptions & { readonly isSingle: boolean };

interface CheckedBackup {
  readonly at: number;
  /** The ledger's JetStream domain, if the backup records it. */
  readonly domain: string | undefined;
  readonly copies: Copies;
  readonly ranges: MessageRanges;
  readonly dense: readonly StreamKind[];
  /** Known only if the dumps have been read. */
  readonly messageBytesMax?: number;
}

const POLL_MS = 250;

/** No agent creates a ledger while this runs. */
export async function restore(job: Job, choices: RestoreOptions): Promise<RestoreReport> {
  const { access, fleet, steps } = job;
  const id = realRandom.id();
  await requireNoOtherRestore(job, id);
  const reason = `fleet ${fleet} is being restored by ${choices.by}, with \`conclave restore\``;
  const hold = holdCreation(access.bus, { fleet, id, reason });
  try {
    const checked = await checkBackup(job, false);
    let replaced: readonly string[] | undefined;
    return await withFallback(job, choices, async (chosen) => {
      const { backup, target } = await prepare(job, chosen, { id, checked });
      // A doubt must not block a recovery. The servers decide.
      for (const doubt of target.doubts) steps.warn(doubt);
      const cleared = await clearTarget(job);
      replaced ??= cleared;
      const unproven = await writeStreams(job, backup).catch((error: unknown) => {
        if (!(error instanceof ConclaveError)) throw error;
        const message = `${error.message}. The restore is not complete; the next one replaces what it has written`;
        const incomplete = new ConclaveError(error.code, message, { cause: error });
        throw error instanceof NoCapacity ? new NoCapacity(incomplete) : incomplete;
      });
      return { ...reportOf(job, backup), replaced, ...(unproven.length === 0 ? {} : { unproven }) };
    });
  } finally {
    hold.close();
  }
}

/** Changes nothing. People delete their streams once this has passed, so it also fails on a doubt. */
export async function checkRestore(job: Job, choices: RestoreOptions): Promise<RestoreCheck> {
  const id = realRandom.id();
  await requireNoOtherRestore(job, id);
  const checked = await checkBackup(job, true);
  return withFallback(job, choices, async (chosen) => {
    const { backup, target } = await prepare(job, chosen, { id, checked });
    const { doubts, ...seen } = target;
    if (doubts.length > 0) throw new NoCapacity(refusal(doubts.join('; ')));
    return { ...reportOf(job, backup), ...seen };
  });
}

/** Runs `attempt` again with one replica if the default number is refused. */
async function withFallback<T>(
  job: Job,
  choices: RestoreOptions,
  attempt: (chosen: Choices) => Promise<T>,
): Promise<T> {
  const isSingle = isStandalone(job.ports.serverInfo, job.access.jetstreamDomain);
  try {
    return await attempt({ ...choices, isSingle });
  } catch (error) {
    if (!(error instanceof NoCapacity) || isSingle || choices.replicas !== undefined) throw error;
    job.steps.warn(`trying one replica, because more do not fit: ${error.message}`);
    return attempt({ ...choices, isSingle: true });
  }
}

async function requireNoOtherRestore({ access, fleet }: Job, id: string): Promise<void> {
  // Agents that wait for their ledger yield to a forced request, and another restore does not.
  const other = await findHold(access.bus, { fleet, id, isForced: true });
  if (other.kind === 'held') throw refusal(other.reason);
  if (other.kind === 'forbidden') throw forbidden(other.reason);
}

/** Checks the target. The backup that it returns has the configurations with which the streams are to be restored. */
async function prepare(
  job: Job,
  choices: Choices,
  { id, checked }: { readonly id: string; readonly checked: CheckedBackup },
): Promise<{ readonly backup: CheckedBackup; readonly target: TargetReport }> {
  const at = Date.now();
  const { by, hold, supersede } = choices;
  const mark = { id: RAISES_TOKENS + id, at, backupAt: checked.at, by, ...(hold && { hold }) };
  const domain = job.access.jetstreamDomain ?? job.ports.serverInfo?.domain ?? '';
  const isOtherDomain = domain !== (checked.domain ?? domain);
  const precedence = {
    at,
    domain,
    supersedes: supersede === true,
    wouldShareCreated: isOtherDomain && checked.copies.ledger.path.endsWith(dumpFiles.tar),
  };
  const backup = { ...checked, copies: withConfigs(checked.copies, choices, mark, precedence) };
  const target = await job.steps.run('checking the servers', () => checkTarget(job, backup));
  if (supersede === undefined && isOtherDomain)
    throw refusal(
      `the backup is of a ledger in another JetStream domain (${checked.domain || 'one without a name'}), so say which continues if they meet: ` +
        "with --supersede, this copy replaces the original permanently; with --no-supersede, the original wins, and the fleet loses the copy's work",
    );
  if (supersede === undefined && checked.domain === undefined && domain !== '')
    job.steps.warn(
      'the backup may be of a ledger in another JetStream domain: if that original meets this copy, the original wins, and the fleet ' +
        "loses the copy's work; to replace the original permanently, restore with --supersede",
    );
  return { backup, target };
}

/**
 * A manifest's digests prove that the files are those which were verified when they were made. Without one, they are verified now. A
 * thorough check always verifies them, which shows that this release can read them too.
 */
async function checkBackup(job: Job, isThorough: boolean): Promise<CheckedBackup> {
  const { folder, fleet, steps, keys } = job;
  const manifest = await readManifest(folder);
  if (manifest !== null)
    await steps.run('checking the digests', (show) => checkDigests(folder, manifest, show));
  const copies = await readCopies(folder, fleet, manifest);
  const lacking = manifest?.keyIds?.filter((id) => !keys.ids.includes(id)) ?? [];
  if (lacking.length > 0 && !isThorough)
    steps.warn(
      `the agents of the restored fleet need these encryption keys, which this command lacks: ${lacking.join(', ')}`,
    );
  if (manifest !== null && !isThorough)
    return {
      at: manifest.at,
      domain: manifest.domain,
      copies,
      ranges: manifest.ranges,
      dense: manifest.dense ?? ledgerLast,
    };
  const { lastAt, ...verified } = await steps
    .run('verifying the copies', (show) => verifyCopies(copies, job, show))
    .catch((error: unknown) => {
      throw error instanceof Inconsistent ? damagedBackup(folder, error.message) : error;
    });
  if (manifest === null)
    steps.warn(
      'this backup was made with the nats command, and has no digests of its files: its hash chain, ranges and values are verified, ' +
        "but not the streams' settings; its time is taken from its last entry",
    );
  return { at: manifest?.at ?? Math.floor(lastAt), domain: manifest?.domain, copies, ...verified };
}

function withConfigs(copies: Copies, choices: Choices, mark: RestoreMark, precedence: Precedence): Copies {
  const changed = { ...copies };
  for (const kind of ledgerLast) {
    const copy = copies[kind];
    if (copy === undefined) continue;
    const backedUp = copy.description.config;
    const marked = configOf(backedUp, choices, mark);
    const config = kind === 'ledger' ? withPrecedence(marked, backedUp, precedence) : marked;
    changed[kind] = { ...copy, description: { ...copy.description, config } };
  }
  return changed;
}

function configOf(backedUp: StreamConfig, choices: Choices, mark: RestoreMark): StreamConfig {
  const { placement: earlier, ...rest } = backedUp;
  const placement = choices.placement ?? earlier ?? {};
  const isPlaced = Object.keys(placement).length > 0;
  const replicas =
    choices.replicas ?? (choices.isSingle ? 1 : Math.max(REPLICAS_DEFAULT, Number(rest['num_replicas'])));
  const { [REPLICAS_KEY]: _, ...others } = objectAt(rest, 'metadata');
  const metadata = choices.replicas === 1 && !choices.isSingle ? { ...others, [REPLICAS_KEY]: '1' } : others;
  return withRestoreMark({ ...rest, num_replicas: replicas, metadata, ...(isPlaced && { placement }) }, mark);
}

interface StreamToWrite extends StreamCopy {
  readonly kind: StreamKind;
  readonly range: MessageRange;
  readonly isSparse: boolean;
}

/** Returns the names of the streams whose replicas are not proven. */
async function writeStreams(job: Job, { copies, ranges, dense }: CheckedBackup): Promise<string[]> {
  const { access, steps } = job;
  const streams = ledgerLast.flatMap((kind): StreamToWrite[] => {
    const [copy, range] = [copies[kind], ranges[kind]];
    return copy === undefined || range === undefined
      ? []
      : [{ ...copy, kind, range, isSparse: !dense.includes(kind) }];
  });
  for (const stream of streams)
    await steps.run(`restoring the ${streamTable[stream.kind].title}`, (show) => stage(job, stream, show));
  const unproven: string[] = [];
  await steps.run('checking the streams and their replicas', async () => {
    for (const stream of streams)
      if ((await awaitReplicas(job, stream)) === 'unproven')
        unproven.push(String(stream.description.config['name']));
  });
  for (const { description } of streams) await updateStream(access, description.config);
  return unproven;
}

/**
 * If an earlier upload to a cluster was cut off, the cluster keeps the stream's name, but reports no such stream for some seconds. Then
 * it appears, empty and staged, and can be removed.
 */
async function stage(
  { access }: Job,
  { description, path, bytes, isSparse }: StreamToWrite,
  show: ShowBytes,
): Promise<void> {
  const stream = String(description.config['name']);
  const upload = {
    description: { ...description, config: closed(description.config, 'staged') },
    path,
    bytes,
    isSparse,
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
