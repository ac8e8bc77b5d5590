/**
 * `make bench-python`: the steps a second of the Python package, beside those of DBOS for Python. Both stores confirm a write only when it
 * is on disk. The contestants take turns, and each ratio compares the results of one round.
 */
import { joinFleet, startPrivateServer } from 'conclave';
import { spawn, type ChildProcess } from 'node:child_process';
import { delimiter, join } from 'node:path';
import { createInterface } from 'node:readline';
import { startPostgres } from '../contestants/programs.ts';

interface Contestant {
  readonly name: string;
  readonly turn: () => Promise<number>;
}

const [python = 'python3', roundsText, secondsText] = process.argv.slice(2);
const [rounds, seconds] = [Number(roundsText) || 7, Number(secondsText) || 5];
const env = {
  ...process.env,
  PYTHONPATH: [import.meta.dirname, join(import.meta.dirname, '../../src/python')].join(delimiter),
  PYTHONDONTWRITEBYTECODE: '1',
};
const children: ChildProcess[] = [];

/** Starts it, and warms it up with one turn. */
async function start(...words: string[]): Promise<Contestant> {
  const child = spawn(python, ['-m', 'contestants', ...words], { env, stdio: ['pipe', 'pipe', 'inherit'] });
  children.push(child);
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const nextLine = async (): Promise<string> => {
    const line = await lines.next();
    if (line.done === true) throw new Error(`the contestant ${words.join(' ')} has ended`);
    return line.value;
  };
  const name = await nextLine();
  const turn = async (): Promise<number> => {
    child.stdin.write(`${seconds}\n`);
    return Number(await nextLine());
  };
  await turn();
  return { name, turn };
}

/** The median, and the range. */
function summary(values: readonly number[], digits: number): string {
  const sorted = values.toSorted((a, b) => a - b).map((each) => each.toFixed(digits));
  return `${sorted[Math.floor(sorted.length / 2)]} (${sorted[0]}–${sorted.at(-1)})`;
}

const postgres = await startPostgres();
const server = await startPrivateServer();
const leader = await joinFleet({ servers: server.url, id: 'leader' });
try {
  const worker = ['-m', 'conclave', 'contestants:app', '--servers', server.url, '--slots', '200'];
  children.push(spawn(python, [...worker, '--log-level', 'warning'], { env, stdio: 'inherit' }));
  const database = `postgresql://bench@127.0.0.1:${postgres.port}`;
  const contestants = [
    await start('conclave', server.url),
    await start('dbos', `${database}/with_async`, 'async'),
    await start('dbos', `${database}/with_threads`, 'threads'),
  ];
  const rates: number[][] = [];
  for (let round = 0; round < rounds; round += 1) {
    const ofRound: number[] = [];
    for (const { turn } of contestants) ofRound.push(await turn());
    rates.push(ofRound);
  }
  const lines = contestants.map(
    ({ name }, i) =>
      `${name}: ${summary(
        rates.map((each) => each[i] ?? 0),
        0,
      )} steps/s`,
  );
  const ratios = rates.map(([own = 0, ...rivals]) => own / Math.max(...rivals));
  lines.push(
    `ratio to the faster DBOS, on PostgreSQL ${postgres.version}: ${summary(ratios, 1)}; the target is 5`,
  );
  process.stdout.write(`${lines.join('\n')}\n`);
} finally {
  for (const child of children) child.kill('SIGKILL');
  await leader.leave();
  await Promise.all([server.stop(), postgres.stop()]);
}
