/** Many pages that follow one room through one HTTP server: how late its events reach them, and what that costs the server. */
import { defineActor, joinFleet, mintTaskToken } from 'conclave';
import { remoteActor } from 'conclave/browser';
import { setTimeout as delay } from 'node:timers/promises';
import { startWatchedHttp } from '../http-process.ts';
import { quantile } from './figures.ts';
import { findingOf, type Finding } from './finding.ts';

interface RoomPace {
  readonly pages: number;
  readonly rounds: number;
  readonly turnMs: number;
}

interface Said {
  readonly number: number;
  /** When the call was made, by the clock of this process, in which the pages run too. */
  readonly at: number;
  readonly text: string;
}

const EVENTS_PER_SECOND = 20;
/** A turn lasts this many times as long as those of other rows, so that it has enough events for a percentile. */
const TURN_FACTOR = 5;
/** Pages that connect at once. */
const ARRIVING = 50;
const PATIENCE_MS = 60_000;
const MIB = 1_048_576;

const room = defineActor('room', {
  state: () => ({ said: 0 }),
  methods: {
    say({ state, caller, emit }, said: Said) {
      state.said += 1;
      emit({ from: caller?.['user'], ...said });
    },
  },
});

/** Each page has its own token and connection, and follows the state too. Throws unless each gets every event once and in order. */
export async function roomOf(servers: string, { pages, rounds, turnMs }: RoomPace): Promise<Finding[]> {
  const address = { servers, fleet: 'room' };
  const agent = await joinFleet({ ...address, id: 'host', tasks: [room.handle()], handleSignals: false });
  const http = await startWatchedHttp(address);
  const { url } = http;
  const delays: number[] = [];
  const faults: string[] = [];
  const open = async (user: number) => {
    const grants = { send: ['say'], context: true, start: {}, events: true, as: { user } };
    const token = async () => (await mintTaskToken({ url, type: 'room', name: 'hall', ...grants })).token;
    const page = remoteActor<typeof room>({ url, token });
    const subscription = page.subscribe(() => undefined);
    let next = 0;
    const hear = (event: unknown): void => {
      const { number, at } = event as Said;
      if (number !== next) faults.push(`page ${user} got event ${number} instead of ${next}`);
      next = number + 1;
      delays.push(performance.now() - at);
    };
    const stop = page.on(hear, { onMissed: () => faults.push(`page ${user} has missed events`) });
    await stop.started;
    return { stop, subscription };
  };
  const opened: Awaited<ReturnType<typeof open>>[] = [];
  while (opened.length < pages) {
    const users = Array.from(
      { length: Math.min(ARRIVING, pages - opened.length) },
      (_, i) => opened.length + i,
    );
    opened.push(...(await Promise.all(users.map(open))));
  }

  const hall = agent.fleet.actor(room, 'hall');
  let number = 0;
  const turn = async () => {
    const events = Math.ceil((TURN_FACTOR * turnMs * EVENTS_PER_SECOND) / 1_000);
    await http.usage();
    const began = performance.now();
    const calls: Promise<unknown>[] = [];
    for (let i = 0; i < events; i += 1) {
      // An event counts from when it was due, so that a busy sender hides no delay.
      const at = began + (1_000 * i) / EVENTS_PER_SECOND;
      await delay(Math.max(0, at - performance.now()));
      calls.push(hall.call('say', { number: number++, at, text: 'x'.repeat(100) }, { as: { user: 'host' } }));
    }
    await Promise.all(calls);
    const deadline = performance.now() + PATIENCE_MS;
    while (delays.length < events * pages && performance.now() < deadline) await delay(10);
    if (faults.length > 0 || delays.length !== events * pages)
      throw new Error(faults[0] ?? `the pages got ${delays.length} of ${events * pages} events`);
    const { cpuMs, peakBytes } = await http.usage();
    return { lateMs: quantile(delays.splice(0), 0.99), cpuMs: cpuMs / events, peakBytes };
  };
  // The first turn warms the code.
  await turn();
  const turns: Awaited<ReturnType<typeof turn>>[] = [];
  while (turns.length < rounds) turns.push(await turn());

  for (const { stop, subscription } of opened) {
    stop();
    subscription.unsubscribe();
  }
  await http.end();
  await agent.leave();
  const load = `${pages} pages in a room with ${EVENTS_PER_SECOND} events/s`;
  return [
    findingOf({
      measure: `${load}, from a call to its event, 99th percentile`,
      unit: 'ms',
      ours: turns.map(({ lateMs }) => lateMs),
      target: { of: 'ours', is: 'at most', value: 1_000 },
    }),
    findingOf({
      measure: `${load}, peak memory of the HTTP server`,
      unit: 'MiB',
      ours: [Math.max(...turns.map(({ peakBytes }) => peakBytes)) / MIB],
      target: { of: 'ours', is: 'at most', value: 400 },
    }),
    findingOf({
      measure: `${load}, CPU time of the HTTP server for each event`,
      unit: 'ms',
      ours: turns.map(({ cpuMs }) => cpuMs),
    }),
  ];
}
