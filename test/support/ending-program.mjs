/**
 * A program with an open HTTP port that has joined a fleet, for tests of signals. One JSON argument configures it, and it prints
 * a line for each action.
 */

import { createServer } from 'node:http';
import { joinFleet } from 'conclave';

const { servers, fleet, ids = ['ada'], settings = {}, ways = [], ...options } = JSON.parse(process.argv[2]);
const agents = [];
const say = (line) => process.stdout.write(`${line}\n`);

const tasks = {
  echo: ({ payload }) => payload,
  /** Ignores its signal. */
  hang: () => {
    say('hangs');
    return new Promise(() => undefined);
  },
  /** Runs a child through a library that cleans up on signals. */
  run: async () => {
    const { execa } = await import('execa');
    const child = execa('sleep', ['600']);
    say(`runs ${child.pid}`);
    await child;
  },
};

const does = {
  /** Handles the signal and exits by itself. */
  listens: () =>
    process.once('SIGTERM', () => {
      say('hears');
      Promise.all(agents.map(({ ended }) => ended)).then(() => process.exit(7));
    }),
  /** Like a framework: cleans up once, removes its listener, and re-raises the signal. */
  raises: () => {
    const hear = (signal) => {
      say('hears');
      process.removeListener(signal, hear);
      process.kill(process.pid, signal);
    };
    process.on('SIGTERM', hear);
  },
  /** Pretends to reload its configuration. */
  reloads: () => process.on('SIGHUP', () => say('reloads')),
  leaves: async () => {
    await Promise.all(agents.map((agent) => agent.leave()));
    say(`listeners ${process.listenerCount('SIGTERM')}`);
  },
};

/** Prints a line as soon as a signal has a listener. */
function look() {
  if (process.listenerCount('SIGINT') > 0) say('may be told to leave');
  else setTimeout(look, 10);
}

createServer((_, response) => response.end('here')).listen(0, '127.0.0.1');
say('begins');
for (const way of ways) if (way !== 'leaves') does[way]();
look();
for (const id of ids) agents.push(await joinFleet({ servers, fleet, id, settings, tasks, ...options }));
for (const agent of agents) agent.ended.then(() => say(`left ${agent.id}`));
if (ways.includes('leaves')) await does.leaves();
say('joined');
