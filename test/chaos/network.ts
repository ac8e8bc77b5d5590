/**
 * The network of a chaos run: either each process has its own network namespace, joined by a bridge, or all share this machine's
 * loopback. The namespaces are nested in this process's own (isolation.ts), so the machine is untouched and they vanish with
 * this process.
 */
import { execFile } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { open, rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

export interface Place {
  readonly name: string;
  readonly address: string;
  /** The command prefix that starts a program there. */
  readonly within: readonly string[];
}

export interface Network {
  place(name: string): Promise<Place>;
  /** A data folder for one place. Where possible, it is a small separate disk that can be filled. */
  disk(name: string): Promise<string>;
  /** Null on loopback, where link and disk faults are unavailable. */
  readonly links: Links | null;
}

/** Network and disk faults. Each returns a function that undoes it. */
export interface Links {
  /** Drops packets from the first place to the second, at the sender. */
  block(from: Place, to: Place): Promise<Undo>;
  /** Disconnects the place from the bridge. */
  unplug(place: Place): Promise<Undo>;
  /** Fills the disk completely. */
  fill(disk: string): Promise<Undo>;
}

export type Undo = () => Promise<void>;

const run = promisify(execFile);
const ip = async (...words: readonly string[]): Promise<void> => {
  await run('ip', words);
};

const HUB = 'hub';
const NETWORK = '10.77.0';
const DISK_BYTES = 384 * 1024 ** 2;
/** The free space that a disk keeps when it is shrunk. It cannot shrink below its contents, and its server is still writing. */
const SPARE_BYTES = 32 * 1024 ** 2;

/** Must run in private namespaces. Mounts over `/run`, where `ip` keeps its state. */
export async function prepareNamespaces(): Promise<Network> {
  await run('mount', ['-t', 'tmpfs', 'tmpfs', '/run']);
  await ip('link', 'set', 'lo', 'up');
  await ip('link', 'add', HUB, 'type', 'bridge');
  await ip('address', 'add', `${NETWORK}.1/24`, 'dev', HUB);
  await ip('link', 'set', HUB, 'up');
  let host = 1;
  const place = async (name: string): Promise<Place> => {
    host += 1;
    const address = `${NETWORK}.${host}`;
    await ip('netns', 'add', name);
    await ip('link', 'add', cableOf(name), 'type', 'veth', 'peer', 'name', 'eth0', 'netns', name);
    await ip('link', 'set', cableOf(name), 'master', HUB, 'up');
    await ip('-n', name, 'address', 'add', `${address}/24`, 'dev', 'eth0');
    await ip('-n', name, 'link', 'set', 'eth0', 'up');
    await ip('-n', name, 'link', 'set', 'lo', 'up');
    return { name, address, within: ['nsenter', `--net=/run/netns/${name}`] };
  };
  const disk = async (name: string): Promise<string> => {
    const folder = `/run/disk-${name}`;
    mkdirSync(folder);
    await run('mount', ['-t', 'tmpfs', '-o', `size=${DISK_BYTES}`, 'tmpfs', folder]);
    return folder;
  };
  return { place, disk, links: { block, unplug, fill } };
}

export function prepareLoopback(folder: string): Network {
  return {
    place: (name) => Promise.resolve({ name, address: '127.0.0.1', within: [] }),
    disk: (name) => {
      const disk = join(folder, `disk-${name}`);
      mkdirSync(disk);
      return Promise.resolve(disk);
    },
    links: null,
  };
}

/** The bridge's end of the place's link. */
const cableOf = (name: string): string => `to-${name}`;

async function block(from: Place, to: Place): Promise<Undo> {
  const route = ['blackhole', `${to.address}/32`];
  await ip('-n', from.name, 'route', 'add', ...route);
  return () => ip('-n', from.name, 'route', 'delete', ...route);
}

async function unplug({ name }: Place): Promise<Undo> {
  await ip('link', 'set', cableOf(name), 'down');
  return () => ip('link', 'set', cableOf(name), 'up');
}

/** Shrinks the disk first, because writing hundreds of megabytes would take longer than a round of faults. */
async function fill(disk: string): Promise<Undo> {
  const resize = (bytes: number): Promise<unknown> => run('mount', ['-o', `remount,size=${bytes}`, disk]);
  const { blocks, bfree, bsize } = await statfs(disk);
  await resize((blocks - bfree) * bsize + SPARE_BYTES);
  const path = join(disk, 'ballast');
  const file = await open(path, 'w');
  for (const size of [16 * 1024 ** 2, 64 * 1024, 4096]) {
    const piece = Buffer.alloc(size);
    while (await file.write(piece).then(({ bytesWritten }) => bytesWritten === size, isNoCapacity));
  }
  await file.close();
  return async () => {
    await rm(path);
    await resize(DISK_BYTES);
  };
}

function isNoCapacity(error: unknown): false {
  if ((error as NodeJS.ErrnoException).code === 'ENOSPC') return false;
  throw error;
}
