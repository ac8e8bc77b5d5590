/**
 * A disk whose power a test can cut: an ext4 file system in an image file. A cut loses unsynced writes, and the journal is
 * replayed afterwards. Needs root on Linux.
 */
import { execFileSync } from 'node:child_process';
import { closeSync, mkdirSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export interface PoweredDisk {
  readonly folder: string;
  /** Flushes pending writes. */
  sync(): void;
  /** Cuts and restores the power. Processes with open files on the disk must have ended. */
  cutPower(): void;
  stop(): Promise<void>;
}

/** EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH, of the kernel's fs/ext4/ext4.h: nothing more is written. */
const shutDown = 'my $how = pack("I", 2); ioctl(STDIN, 0x8004587d, $how) or die "$!\\n"';

/** `bytes` is the size of the file system, whose image is sparse. */
export function makePoweredDisk(bytes = 128 * 1024 ** 2): PoweredDisk {
  const home = mkdtempSync(join(tmpdir(), 'conclave-disk-'));
  const folder = join(home, 'mount');
  let image = join(home, 'image');
  let isMounted = false;
  const mount = (): void => {
    run('mount', '-o', 'loop', image, folder);
    isMounted = true;
  };
  const stop = (): void => {
    if (isMounted) run('umount', '--lazy', folder);
    rmSync(home, { recursive: true });
  };
  // Unmount even if the test is interrupted.
  process.once('exit', stop);
  mkdirSync(folder);
  run('truncate', '--size', String(bytes), image);
  run('mkfs.ext4', '-q', image);
  mount();
  return {
    folder,
    sync: () => void run('sync', '--file-system', folder),
    cutPower: () => {
      const root = openSync(folder, 'r');
      execFileSync('perl', ['-e', shutDown], { stdio: [root, 'ignore', 'pipe'] });
      closeSync(root);
      // A namespace created meanwhile may still hold the old mount open, so continue with a copy.
      run('umount', '--lazy', folder);
      run('cp', '--sparse=always', image, `${image}+`);
      image = `${image}+`;
      mount();
    },
    stop: () => {
      process.off('exit', stop);
      stop();
      return Promise.resolve();
    },
  };
}

/** Why this machine cannot provide one, or null if it can. */
export function whyNoPoweredDisk(): string | null {
  try {
    const disk = makePoweredDisk(8 * 1024 ** 2);
    try {
      disk.cutPower();
    } finally {
      void disk.stop();
    }
    return null;
  } catch (error) {
    return `a file system that can be cut off needs root on Linux, mkfs.ext4 and perl: ${String(error)}`;
  }
}

function run(program: string, ...words: readonly string[]): Buffer {
  return execFileSync(program, words, { stdio: ['ignore', 'ignore', 'pipe'] });
}
