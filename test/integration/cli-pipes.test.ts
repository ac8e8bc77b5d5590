/** The command's output through a shell pipeline, whose buffer holds 64 KB. */
import { execa } from 'execa';
import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { program } from '../support/command.ts';

const value = { items: Array.from({ length: 50_000 }, (_, i) => i) };

/** Runs `conclave decode`, which needs no fleet, followed by the rest of a shell command line. */
function decodeInto(rest: string) {
  const line = `set -o pipefail; "$0" "$1" decode ${rest}`;
  return execa('bash', ['-c', line, process.execPath, program], {
    input: JSON.stringify(value),
    reject: false,
  });
}

test('a slow reader gets the whole output', async () => {
  // The reader stops after the first line, so the command finishes its work with a full pipe.
  const { exitCode, stdout } = await decodeInto('| { read -r first; sleep 0.3; echo "$first"; cat; }');
  expect(exitCode).toBe(0);
  expect(JSON.parse(stdout)).toEqual(value);
});

test('a closed pipe ends the command quietly', async () => {
  expect(await decodeInto('| head -1')).toMatchObject({ exitCode: 0, stdout: '{', stderr: '' });
});

test.skipIf(!existsSync('/dev/full'))('a full disk is a failure', async () => {
  expect(await decodeInto('> /dev/full')).toMatchObject({
    exitCode: 1,
    stderr: 'conclave: cannot write to standard output (ENOSPC)',
  });
});
