/**
 * Three hosts in network namespaces, with the shipped cluster files and default settings. Work must resume while the partition lasts, and
 * no call may fail. The stalls depend on the machine, so they are only printed, for docs/internals/failure-modes.md. KEEP_LOGS prints the
 * processes' logs too.
 */
import { rmSync } from 'node:fs';
import { execa } from 'execa';
import { expect, onTestFinished, test } from 'vitest';
import { findIsolation } from '../chaos/isolation.ts';
import { newFolder } from '../support/configured-servers.ts';
import { root } from '../support/docs.ts';

const isolation = await findIsolation();
const obstacle = isolation.kind === 'namespaces' ? await lacksRules(isolation.within) : isolation.why;
if (obstacle !== null)
  process.stdout.write(`SKIPPED: partitions need network namespaces and iproute2: ${obstacle}\n`);

async function lacksRules([program, ...words]) {
  const { failed, stderr } = await execa(program, [...words, ...'ip rule add dport 1 table 100'.split(' ')], {
    reject: false,
  });
  return failed ? stderr : null;
}

// `ab` drops the packets from host a to host b.
test.runIf(obstacle === null).each([
  ["a standby's server loses its routes", 'ca cb ac bc', true, 'a b c'],
  ["the leader's server loses its routes", 'ab ac ba ca', true, 'a b c'],
  ["the leader's server cannot send on its routes", 'ab ac', true, 'a b c'],
  ["the leader's host is cut off", 'ab ac ba ca', false, 'b c'],
  ["the leader's host receives nothing", 'ba ca', false, 'b c'],
  ["the leader's host cannot send to one other", 'ab', false, 'a b c'],
])('work resumes when %s', async (name, dropped, isRoutesOnly, hosts) => {
  const [drops, working, folder] = [dropped.split(' '), hosts.split(' '), newFolder()];
  const [program, ...words] = [...isolation.within, process.execPath];
  const options = JSON.stringify({ drops, isRoutesOnly, working, folder });
  // It ends before the test's own timeout, so that the error has its log.
  const run = execa(program, [...words, 'test/links/partition-run.ts', options], {
    cwd: root,
    timeout: 280_000,
    killSignal: 'SIGKILL',
  });
  onTestFinished(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
  const { stdout, stderr } = await run;
  const { stalls, peers } = JSON.parse(stdout);
  if (process.env.KEEP_LOGS !== undefined) process.stdout.write(`${stderr}\n`);
  process.stdout.write(`${name}: longest stalls in seconds ${JSON.stringify(stalls)}\n`);
  // The partition was real, and the route pings have found it.
  expect(peers).not.toContain(drops[0][1]);
});
