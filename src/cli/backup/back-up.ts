/**
 * Backs up a fleet, which may be running. The streams are copied one after another, in the order of `streamTable`. The fleet may purge
 * in between, so the copies are then verified together, and are made again if they do not fit.
 */
import { mkdir, open, readdir, rename, rm, rmdir } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { ConclaveError, invalidField } from '../../domain/base/errors.ts';
import { DamagedDump } from '../../nats/backup/s2.ts';
import { describeStream } from '../../nats/backup/stream-admin.ts';
import { formatOf } from '../../nats/backup/stream-dump.ts';
import { downloadStream } from '../../nats/backup/stream-transfer.ts';
import { closureOf, unfinishedRestoreText } from '../../nats/streams/restore-subjects.ts';
import { streamKinds, streamTable, type StreamKind } from '../../nats/streams/stream-table.ts';
import { domainOf } from '../../nats/topology/stream-census.ts';
import { VERSION } from '../../sdk/version.ts';
import { subjectsOf } from '../../wire/subjects.ts';
import { codeOf } from '../input/values.ts';
import {
  dumpFiles,
  DESCRIPTION_FILE,
  digestOfText,
  MADE_BY,
  MANIFEST_FILE,
  syncFolder,
  writeManifest,
  writeSynced,
  type FileDigest,
  type StreamCopy,
} from './backup-folder.ts';
import { reportOf, type BackupReport, type Job } from './job.ts';
import { Inconsistent, verifyCopies } from './verify-copies.ts';

const TRIES_MAX = 5;

/** Removes what it has written if it fails, or if the signal of `job.access` aborts it. */
export async function backUp(job: Job): Promise<BackupReport> {
  const { access, fleet, folder, steps } = job;
  const { stream } = subjectsOf(fleet);
  const ledger = await describeStream(access, stream);
  if (ledger === null)
    throw new ConclaveError('NOT_FOUND', `fleet ${fleet} has no ledger: there is no stream ${stream}`);
  if (closureOf(ledger.config) !== null) throw new ConclaveError('CONFLICT', unfinishedRestoreText(stream));
  const isNew = await claim(folder);
  let earlierProblem = '';
  for (let tries = 1; ; tries += 1) {
    try {
      return await copyAndVerify(job, domainOf(ledger));
    } catch (error) {
      await removeFiles(folder);
      // A purge does not cause the same problem twice, so a repeated one is in the fleet's own streams.
      const isRepeated = error instanceof Inconsistent && error.message === earlierProblem;
      if (error instanceof Inconsistent && !isRepeated && tries < TRIES_MAX) {
        earlierProblem = error.message;
        steps.warn(`${error.message}; the fleet may have purged meanwhile, so the streams are copied again`);
        continue;
      }
      await rmdir(join(folder, 'ledger'));
      if (isNew) await rmdir(folder);
      throw error instanceof Inconsistent ? gaveUp(error, isRepeated) : error;
    }
  }
}

function gaveUp({ message }: Inconsistent, isRepeated: boolean): ConclaveError {
  if (isRepeated)
    return new ConclaveError(
      'LEDGER_BROKEN',
      `no backup was made: ${message}; \`conclave verify\` lists the fleet's problems`,
    );
  return new ConclaveError(
    'TIMEOUT',
    `no backup was made in ${TRIES_MAX} tries: ${message}; the fleet purges faster than it is copied, so try again under less load`,
  );
}

/** Takes an empty or new folder. Of two backups that begin at once, only one can create the ledger's folder. Returns whether it is new. */
async function claim(folder: string): Promise<boolean> {
  try {
    const created = await mkdir(folder, { recursive: true, mode: 0o700 });
    // The root of a file system that is mounted for backups has this folder.
    const isEmpty = (await readdir(folder)).every((name) => name === 'lost+found');
    if (isEmpty) await mkdir(join(folder, 'ledger'), { mode: 0o700 });
    if (isEmpty) return created !== undefined;
  } catch (error) {
    throw invalidField(
      'dir',
      `must be a folder that can be written, and ${folder} is not (${codeOf(error)})`,
      error,
    );
  }
  throw invalidField(
    'dir',
    `must be a new or empty folder, and ${folder} has files: a backup never replaces another`,
  );
}

/** Keeps the ledger's folder, which is the claim. */
async function removeFiles(folder: string): Promise<void> {
  const manifests = [MANIFEST_FILE, `${MANIFEST_FILE}.partial`];
  const inLedger = (await readdir(join(folder, 'ledger'))).map((name) => join('ledger', name));
  for (const name of [...manifests, ...streamKinds.filter((kind) => kind !== 'ledger'), ...inLedger])
    await rm(join(folder, name), { recursive: true, force: true });
}

async function copyAndVerify(job: Job, domain: string): Promise<BackupReport> {
  const { access, fleet, folder, steps } = job;
  const at = Date.now();
  const copies: Partial<Record<StreamKind, StreamCopy>> = {};
  const files: Record<string, FileDigest> = {};
  for (const kind of streamKinds) {
    const made = await copyStream(job, kind);
    if (made === null) continue;
    copies[kind] = made.copy;
    Object.assign(files, made.files);
  }
  const { ledger } = copies;
  if (ledger === undefined) throw new ConclaveError('NOT_FOUND', 'the ledger was deleted during the backup');
  // The disk is written while the files are verified.
  const synced = Promise.all(Object.values(copies).map(({ path }) => syncDump(path)));
  const verified = steps.run('verifying the copies', (show) =>
    verifyCopies({ ...copies, ledger }, job, (done, total) => {
      access.signal?.throwIfAborted();
      show(done, total);
    }),
  );
  await Promise.allSettled([synced, verified]);
  const [{ ranges, dense, keyIds }] = await Promise.all([verified, synced]);
  await syncFolder(dirname(resolve(folder)));
  access.signal?.throwIfAborted();
  await writeManifest(folder, { fleet, at, domain, ranges, dense, ...(keyIds && { keyIds }), files });
  return reportOf(job, { at, copies: { ...copies, ledger }, ranges });
}

async function syncDump(path: string): Promise<void> {
  const file = await open(path, 'r+');
  await file.sync().finally(() => file.close());
  await syncFolder(dirname(path));
}

/** Null if there is no such stream. The verification then decides whether the fleet needs it. */
async function copyStream(
  { access, fleet, folder, steps }: Job,
  kind: StreamKind,
): Promise<{ readonly copy: StreamCopy; readonly files: Record<string, FileDigest> } | null> {
  const { name, title } = streamTable[kind];
  const stream = name(subjectsOf(fleet));
  // A cluster does not answer the request for a snapshot of a stream that it does not have.
  if ((await describeStream(access, stream)) === null) return null;
  await mkdir(join(folder, kind), { recursive: true, mode: 0o700 });
  const partial = join(folder, kind, 'stream.partial');
  const file = await open(partial, 'wx', 0o600);
  const { description, bytes, sha256 } = await steps
    .run(`copying the ${title}`, (show) => downloadStream(access, { stream, fd: file.fd, show }))
    .finally(() => file.close());
  const format = await formatOf(partial).catch((error: unknown) => {
    throw error instanceof DamagedDump
      ? new Inconsistent(`the archive of the ${title} ${error.message}`)
      : error;
  });
  const dump = `${kind}/${dumpFiles[format]}`;
  const described = `${kind}/${DESCRIPTION_FILE}`;
  const text = JSON.stringify({ ...description, [MADE_BY]: VERSION }, null, 2);
  await rename(partial, join(folder, dump));
  await writeSynced(join(folder, described), text);
  return {
    copy: { description, path: join(folder, dump), bytes },
    files: { [described]: digestOfText(text), [dump]: { bytes, sha256 } },
  };
}
