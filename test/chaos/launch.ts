/** Starts a run in its own process, isolated if this machine allows it, and returns its report. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { lastLinesIn } from './evidence.ts';
import { findIsolation } from './isolation.ts';
import { problemsOf, type Report } from './report.ts';
import type { RunOptions } from './run.ts';

const program = fileURLToPath(new URL('./run.ts', import.meta.url));
const STDERR_CHARACTERS = 6_000;

export type LaunchOptions = Omit<RunOptions, 'loopbackBecause' | 'folder'>;

/** Keeps the run's evidence (see `evidence.ts`), and prints its path, if there are findings or KEEP_LOGS is set. */
export async function launch(options: LaunchOptions): Promise<Report> {
  const isolation = await findIsolation();
  const folder = mkdtempSync(join(tmpdir(), 'conclave-chaos-'));
  const isIsolated = isolation.kind === 'namespaces';
  const [execPath, ...words] = [...(isIsolated ? isolation.within : []), process.execPath];
  const given: RunOptions = { ...options, folder, loopbackBecause: isIsolated ? null : isolation.why };
  const child = fork(program, [JSON.stringify(given)], {
    execPath,
    execArgv: words,
    env: { CONCLAVE_TEST_LOG: 'info', ...process.env, NODE_EXTRA_CA_CERTS: undefined },
    stdio: ['ignore', 'inherit', 'pipe', 'ipc'],
  });
  let stderr = '';
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    stderr = (stderr + text).slice(-STDERR_CHARACTERS);
  });
  const reports: Report[] = [];
  child.on('message', (message: Report) => reports.push(message));
  const end = (): void => void child.kill('SIGKILL');
  process.once('exit', end);
  // Unlike `exit`, this event comes after the last message and the last output.
  await once(child, 'close');
  process.off('exit', end);
  const [report] = reports;
  if (report === undefined) {
    const how = child.signalCode ?? `exit code ${child.exitCode}`;
    throw new Error(
      `the run ended without a report (${how}): ${stderr.trim()}\n${lastLinesIn(folder)}\nits evidence is in ${folder}`,
    );
  }
  process.stderr.write(stderr);
  if (problemsOf(report).length === 0 && process.env['KEEP_LOGS'] === undefined)
    rmSync(folder, { recursive: true, force: true });
  else
    process.stdout.write(
      `${lastLinesIn(folder)}\nthe logs, the errors, the history and the stores are in ${folder}\n`,
    );
  return report;
}
