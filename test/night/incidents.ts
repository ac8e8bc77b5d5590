/** 45 minutes of a simulated fleet that follows incidents with a statechart, for a picture in the README. */
import { setup } from 'xstate';
import { charts } from '../../actors/table.ts';
import { applyEntry } from '../../src/domain/fleet/apply.ts';
import type { Entry } from '../../src/domain/base/events.ts';
import { emptyState } from '../../src/domain/fleet/empty-state.ts';
import { defineMachine, fromTask, fromVote } from '../../src/machines/index.ts';
import { simulateFleet } from '../../src/simulation/index.ts';
import { decodeEntry } from '../../src/wire/encoding/entry.ts';
import type { StagedStory } from './stage.ts';

const MINUTE_MS = 60_000;
const INCIDENTS = 60;

const incident = defineMachine(
  'incident',
  setup({
    types: {
      input: {} as { host: string },
      context: {} as { host: string },
      events: {} as { type: 'alarm' },
    },
    actors: { scan: fromTask('scan'), vote: fromVote(), isolate: fromTask('isolate') },
    guards: { isClean: ({ event }) => 'output' in event && event.output === 0 },
  }).createMachine({
    context: ({ input }) => input,
    initial: 'scanning',
    states: {
      scanning: {
        invoke: {
          src: 'scan',
          input: ({ context }) => context,
          onDone: [{ guard: 'isClean', target: 'watching' }, { target: 'asking' }],
        },
      },
      asking: {
        invoke: {
          src: 'vote',
          input: ({ context }) => ({
            type: 'isolate',
            description: `Isolate ${context.host}`,
            people: ['oncall'],
          }),
          onDone: 'isolating',
          onError: 'watching',
        },
      },
      isolating: { invoke: { src: 'isolate', input: ({ context }) => context, onDone: 'closed' } },
      watching: { on: { alarm: 'scanning' }, after: { [30 * MINUTE_MS]: 'closed' } },
      closed: { type: 'final' },
    },
  }),
);

export async function incidents(): Promise<StagedStory> {
  const { joinFleet, connectFleet, world, sleep, pass } = simulateFleet({ seed: 1 });
  const state = emptyState();
  const entries: Uint8Array[] = [];
  world.ledger('default').stream.consume(1, {
    hear: ({ data }) => applyEntry(state, decodeEntry(data) as Entry, entries.push(data), charts),
    gone: () => undefined,
  });
  let scans = 0;
  const scan = async (): Promise<number> => {
    const findings = (scans += 1) % 5 < 2 ? 1 : 0;
    await sleep(4 * MINUTE_MS);
    return findings;
  };
  const tasks = [
    incident.handle(),
    { type: 'scan', handler: scan },
    { type: 'isolate', handler: () => sleep(9 * MINUTE_MS) },
  ];
  for (const id of ['hunter_1', 'hunter_2']) await joinFleet({ id, slots: 8, tasks });
  const fleet = await connectFleet();
  for (let number = 1; number <= INCIDENTS; number += 1) {
    const host = `${['web', 'db', 'mail'][number % 3]}-${String(number).padStart(2, '0')}`;
    await fleet.submit(incident, { host }, { name: host });
    await pass(0.75 * MINUTE_MS);
    const [oldest] = [...state.proposals.values()].filter(({ status }) => status === 'open');
    if (oldest !== undefined && number % 4 === 0)
      await fleet.vote({
        proposal: oldest.spec.id,
        decision: number % 3 === 0 ? 'reject' : 'approve',
        person: 'oncall',
      });
  }
  const writer = { entries, state };
  return {
    fleet: 'perimeter',
    now: state.at + 400,
    writer,
    heartbeats: new Map(),
    progress: new Map(),
    charts: new Map(),
  };
}
