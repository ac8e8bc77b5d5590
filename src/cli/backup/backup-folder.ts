/**
 * The files of a backup. Each stream has a folder that is named after its key in `streamTable`, with the two files that the `nats`
 * command writes and reads. `manifest.json` lists the digests of all files. It is written last, so a backup without it is partial.
 */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { open, readFile, rename, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { ConclaveError, invalidField } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { descriptionIn, rangeOf, type StreamDescription } from '../../nats/backup/stream-admin.ts';
import type { DumpFormat } from '../../nats/backup/stream-dump.ts';
import type { ShowBytes } from '../../nats/backup/stream-transfer.ts';
import { parseObject } from '../../nats/streams/jetstream-api.ts';
import { closureOf } from '../../nats/streams/restore-subjects.ts';
import { streamKinds, streamTable, type StreamKind } from '../../nats/streams/stream-table.ts';
import { sumOf } from '../../lib/sum.ts';
import { subjectsOf } from '../../wire/subjects.ts';

export const MANIFEST_FILE = 'manifest.json';
export const DESCRIPTION_FILE = 'backup.json';
export const dumpFiles: Readonly<Record<DumpFormat, string>> = {
  messages: 'stream.arc.s2',
  tar: 'stream.tar.s2',
};
/** A field of `backup.json` that tells a backup which has lost its manifest from one that the `nats` command made. */
export const MADE_BY = 'conclave_version';
const MANIFEST_VERSION = 1;

/** One stream of a backup. */
export interface StreamCopy {
  readonly description: StreamDescription;
  /** Of the dump. */
  readonly path: string;
  readonly bytes: number;
}

export type Copies = Readonly<Partial<Record<StreamKind, StreamCopy>>> & { readonly ledger: StreamCopy };

/** The messages that a verification found in a dump. A restored stream must have the same range. */
export interface MessageRange {
  readonly first: number;
  readonly last: number;
}

export type MessageRanges = Readonly<Partial<Record<StreamKind, MessageRange>>>;

export interface FileDigest {
  readonly bytes: number;
  readonly sha256: string;
}

export interface BackupManifest {
  readonly fleet: string;
  /** When the backup began, in Unix milliseconds. It holds everything that was acknowledged before. */
  readonly at: number;
  /** The ledger's JetStream domain, or empty if it had none. Absent if the backup does not record it. */
  readonly domain?: string;
  readonly ranges: MessageRanges;
  /** The streams whose frames a restore may have to split. Absent means all. */
  readonly dense?: readonly StreamKind[];
  /** The ids of the encryption keys that a restored fleet needs. Absent if nothing is sealed. */
  readonly keyIds?: readonly string[];
  /** By path within the backup, with `/` as the separator. */
  readonly files: Readonly<Record<string, FileDigest>>;
}

export function digestOfText(text: string): FileDigest {
  return { bytes: Buffer.byteLength(text), sha256: createHash('sha256').update(text).digest('hex') };
}

/** Creates a file that only its owner can read, and syncs it. */
export async function writeSynced(path: string, text: string): Promise<void> {
  const file = await open(path, 'wx', 0o600);
  await file
    .writeFile(text)
    .then(() => file.sync())
    .finally(() => file.close());
}

/** Makes the names in a folder durable. Windows has no such call. */
export async function syncFolder(path: string): Promise<void> {
  if (process.platform === 'win32') return;
  const folder = await open(path);
  await folder.sync().finally(() => folder.close());
}

/** The manifest has a digest of its own fields, since a restore relies on them too. */
export async function writeManifest(folder: string, manifest: BackupManifest): Promise<void> {
  const fields = { version: MANIFEST_VERSION, ...manifest };
  const { sha256 } = digestOfText(JSON.stringify(fields));
  const partial = join(folder, `${MANIFEST_FILE}.partial`);
  await writeSynced(partial, `${JSON.stringify({ ...fields, sha256 }, null, 2)}\n`);
  await rename(partial, join(folder, MANIFEST_FILE));
  await syncFolder(folder);
}

export function damagedBackup(folder: string, problem: string): ConclaveError {
  const message = `the backup in ${folder} is damaged or partial: ${problem}; nothing was changed`;
  return new ConclaveError('LEDGER_BROKEN', message);
}

/** Null if there is none. */
export async function readManifest(folder: string): Promise<BackupManifest | null> {
  if ((await stat(folder).catch(() => null))?.isDirectory() !== true)
    throw invalidField('dir', `must be the folder of a backup, and ${folder} is no folder`);
  const path = join(folder, MANIFEST_FILE);
  if (!existsSync(path)) return null;
  const { sha256, ...fields } = parseObject(await readFile(path)) ?? {};
  if (sha256 !== digestOfText(JSON.stringify(fields)).sha256 || !isRecord(fields['files']))
    throw damagedBackup(folder, `${MANIFEST_FILE} does not match its digest`);
  if (fields['version'] !== MANIFEST_VERSION)
    throw invalidField('dir', 'holds a backup of a newer release of Conclave: restore it with that release');
  return fields as unknown as BackupManifest;
}

/** Reads every file that the manifest lists. */
export async function checkDigests(
  folder: string,
  { files }: BackupManifest,
  show: ShowBytes,
): Promise<void> {
  const total = sumOf(Object.values(files), ({ bytes }) => bytes);
  const buffer = Buffer.allocUnsafe(4 * 1024 ** 2);
  let done = 0;
  for (const [name, { bytes, sha256 }] of Object.entries(files)) {
    const path = join(folder, name);
    if (!existsSync(path)) throw damagedBackup(folder, `${name} is missing`);
    const { size } = await stat(path);
    if (size !== bytes) throw damagedBackup(folder, `${name} has ${size} bytes instead of ${bytes}`);
    const hash = createHash('sha256');
    const file = await open(path);
    try {
      for (let read = await file.read(buffer); read.bytesRead > 0; read = await file.read(buffer)) {
        hash.update(buffer.subarray(0, read.bytesRead));
        show((done += read.bytesRead), total);
      }
    } finally {
      await file.close();
    }
    if (hash.digest('hex') !== sha256) throw damagedBackup(folder, `${name} does not match its digest`);
  }
}

/** Finds the streams of this fleet in a backup. With a manifest, only the files that it lists count. */
export async function readCopies(
  folder: string,
  fleet: string,
  manifest: BackupManifest | null,
): Promise<Copies> {
  const has = (name: string): boolean =>
    manifest === null ? existsSync(join(folder, name)) : name in manifest.files;
  const copies: Partial<Record<StreamKind, StreamCopy>> = {};
  for (const kind of streamKinds) {
    if (manifest === null ? !has(kind) : !(kind in manifest.ranges)) continue;
    const described = `${kind}/${DESCRIPTION_FILE}`;
    const body = has(described) ? parseObject(await readFile(join(folder, described))) : null;
    const description = descriptionIn(body ?? {});
    const [dump, other] = Object.values(dumpFiles).filter((name) => has(`${kind}/${name}`));
    if (Object.values(rangeOf(description)).some(Number.isNaN))
      throw damagedBackup(folder, `${described} is missing or invalid`);
    if (manifest === null && MADE_BY in description)
      throw damagedBackup(folder, `${MANIFEST_FILE} is missing`);
    if (dump === undefined || other !== undefined)
      throw damagedBackup(folder, `${kind} must have one of ${Object.values(dumpFiles).join(' and ')}`);
    if (closureOf(description.config) !== null)
      throw damagedBackup(folder, `${kind} was copied from an unfinished restore`);
    checkName(kind, String(description.config['name']), fleet);
    const path = join(folder, kind, dump);
    copies[kind] = { description, path, bytes: (await stat(path)).size };
  }
  const { ledger } = copies;
  if (ledger !== undefined) return { ...copies, ledger };
  if (Object.keys(copies).length > 0) throw damagedBackup(folder, 'the folder ledger is missing');
  throw invalidField('dir', `must be the folder of a backup, and ${folder} has no folder named ledger`);
}

function checkName(kind: StreamKind, stream: string, fleet: string): void {
  const expected = streamTable[kind].name(subjectsOf(fleet));
  if (stream === expected) return;
  const prefix = expected.slice(0, -fleet.length);
  if (!stream.startsWith(prefix))
    throw invalidField('dir', `must have the stream ${expected} in its folder ${kind}, which has ${stream}`);
  const other = stream.slice(prefix.length);
  throw invalidField(
    'fleet',
    `is ${fleet}, and the backup is of fleet ${other}; a restore cannot rename a fleet, so add --fleet ${other}`,
  );
}
