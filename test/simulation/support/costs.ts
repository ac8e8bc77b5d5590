/**
 * Measures what one operation costs in a simulated fleet. docs/internals/costs.md has the method and the tables. To add an operation, write
 * it here, and give it a row in test/unit/docs/costs.test.ts. The reasons for some of the figures:
 *
 * - A step is a round of six hops, but four on a standby, which reads its save in the ledger, and two on the leader itself. Above 100
 *   entries a second a real standby reads in batches and can take six, which the simulation does not show.
 * - A task's events are its request key, submission, assignment and outcome, and on the leader also its start. A batch shares one key.
 * - An event to a machine is a whole attempt: a request key, the message, a waking, an assignment, a save and a suspension.
 * - Waiting takes three messages, however many operations wait together: the waits, their results and an acknowledgement.
 * - A small ended workflow is compressed in place, and an ended plain task stays in memory, so neither costs more in a cold fleet.
 * - A state of 10 KB is saved as an edit and stays in the value stream, so it writes less than a small one, which is recalled.
 * - A line has one more entry than an event, because a call that a limit may refuse is stored by itself.
 */
import assert from 'node:assert/strict';
import { assign, createMachine } from 'xstate';
import {
  defineActor,
  defineTask,
  defineWorkflow,
  type Fleet,
  type GivenSettings,
  type JoinOptions,
} from '../../../src/index.ts';
import { defineMachine } from '../../../src/machines/index.ts';
import { SeededRandom, simulateFleet } from '../../../src/simulation/index.ts';
import { meter, noCounts, type Counts } from './cost-meter.ts';
import { lenient } from '../../support/lenient.ts';

const FLEET = 'costs';
/** An operation is charged with everything that happens within this time of its start, which includes a move to cold storage. */
const WINDOW_MS = 3_000;

/** Periodic traffic is so rare that none is due before a measurement has ended. */
const quiet: GivenSettings = {
  heartbeatIntervalMs: 60_000,
  probeIntervalMs: 240_000,
  leaderSilenceMs: 480_000,
  snapshotLookMs: 60_000,
};

const plain = defineTask('plain');
const workflow = defineWorkflow<number>('workflow', lenient);
const counter = defineMachine(
  'counter',
  createMachine({
    types: {} as { input: { bytes: number; index: number }; context: { text: string; count: number } },
    context: ({ input }) => ({ text: textOf(input.bytes, input.index), count: 0 }),
    initial: 'even',
    states: {
      even: { on: { add: 'odd' }, exit: assign({ count: ({ context }) => context.count + 1 }) },
      odd: { on: { add: 'even' }, exit: assign({ count: ({ context }) => context.count + 1 }) },
    },
  }),
);

const LINE_BYTES = 100;
const ROOM_LINES = 10_000;
const linesOf = (first: number, count: number): string[] =>
  Array.from({ length: count }, (_, i) => textOf(LINE_BYTES - '"",'.length, first + i));
const room = defineActor('room', {
  state: () => ({ lines: linesOf(0, ROOM_LINES) }),
  methods: { say: ({ state }, lines: string[]) => state.lines.push(...lines) },
});

const tasks = [
  room.handle(),
  plain.handle(() => 'done'),
  workflow.handle(async ({ payload: steps }, { step }) => {
    let sum = 0;
    for (let i = 0; i < steps; i += 1) sum += await step(`step${i}`, () => 1);
    return sum;
  }),
  counter.handle(),
];

/** Does the operation once, and throws unless it had the right result. `index` tells apart those of one round, and rounds count from 1. */
export type Operation = (
  fleet: Fleet,
  at: { readonly index: number; readonly round: number },
) => Promise<void>;

export function task(payloadBytes: number): Operation {
  return async (fleet, { index, round }) => {
    const handle = await fleet.submit(plain, textOf(payloadBytes, 1_000 * round + index));
    assert.equal(await handle.result(), 'done');
  };
}

export function workflowOf(steps: number): Operation {
  return async (fleet) => assert.equal(await (await fleet.submit(workflow, steps)).result(), steps);
}

export function request(contextBytes: number): Operation {
  return async (fleet, { index, round }) => {
    const start = round === 1 ? { orStart: { bytes: contextBytes, index } } : {};
    const { context } = await fleet.named(counter, nameOf(index)).request({ type: 'add' }, start);
    assert.equal(context.count, round);
  };
}

export function event(contextBytes: number): Operation {
  return async (fleet, { index, round }) => {
    const start = round === 1 ? { orStart: { bytes: contextBytes, index } } : {};
    const instance = fleet.named(counter, nameOf(index));
    await instance.send({ type: 'add' }, start);
    await instance.waitFor(round % 2 === 1 ? 'odd' : 'even');
  };
}

/** Appends lines of 100 bytes to a state of 1 MB, in this many calls one after the other. */
export function append(lines: number, calls = 1): Operation {
  return async (fleet, { index, round }) => {
    const actor = fleet.actor(room, nameOf(index));
    if (round === 1) assert.equal(await actor.call('say', []), ROOM_LINES);
    else
      for (let count = ROOM_LINES; count < ROOM_LINES + calls * lines; count += lines)
        assert.equal(await actor.call('say', linesOf(count, lines)), count + lines);
  };
}

const three: readonly JoinOptions[] = [{ id: 'ada' }, { id: 'bob', tasks }, { id: 'eve' }];

/** The first agent of each leads, and the other electable ones are standbys. Only one has handlers, so placement has no choice. */
const fleets = {
  young: { agents: three, settings: quiet },
  cold: { agents: three, settings: { ...quiet, warmBytes: 1, coldAfterMs: 500 } },
  worker: { agents: [{ id: 'ada' }, { id: 'bob', tasks, electable: false }], settings: quiet },
  single: { agents: [{ id: 'ada', tasks }], settings: quiet },
} satisfies Record<string, { agents: readonly JoinOptions[]; settings: GivenSettings }>;

export type FleetKind = keyof typeof fleets;

export interface Conditions {
  readonly kind: FleetKind;
  /** The number of operations, which start together. */
  readonly atOnce: number;
  /** The operations start at random instead, this many in a second on average. */
  readonly perSecond?: number;
  readonly seed?: number;
  /** The time of one hop. Nothing else takes time. */
  readonly hopMs?: number;
}

/** Of all operations together. `hops` is their mean. */
export type Cost = Counts & { hops: number };

export async function costOf(operation: Operation, conditions: Conditions): Promise<Cost> {
  const { kind, atOnce, perSecond, seed = 1, hopMs = 0.25 } = conditions;
  const { world, joinFleet, connectFleet, pass, settled, sleep } = simulateFleet({
    seed,
    latencyMs: { min: hopMs, max: hopMs },
    commitMs: { min: 0, max: 0 },
    skipsIdleTime: false,
  });
  const takeCounts = meter(world, FLEET);
  const { agents, settings } = fleets[kind];
  for (const agent of agents) await joinFleet({ ...agent, fleet: FLEET, settings, slots: atOnce });
  const fleet = await connectFleet({ fleet: FLEET });

  const arrivals = new SeededRandom(String(seed));
  const run = async (round: number): Promise<Cost> => {
    const startedAt = world.now;
    let [arrivalMs, waitedMs] = [0, 0];
    const arrive = async (index: number): Promise<void> => {
      if (perSecond !== undefined && round > 1)
        await sleep((arrivalMs -= (Math.log(1 - arrivals.next()) * 1_000) / perSecond));
      const arrivedAt = world.now;
      await operation(fleet, { index, round });
      waitedMs += world.now - arrivedAt;
    };
    await settled(Promise.all(Array.from({ length: atOnce }, (_, index) => arrive(index))));
    await pass(WINDOW_MS - (world.now - startedAt));
    return { ...takeCounts(), hops: waitedMs / atOnce / hopMs };
  };
  // The first round starts the instances, and pays for what a fleet does only once, such as creating the value stream.
  await run(1);
  const cost = await run(2);
  await pass(WINDOW_MS);
  assert.deepEqual(
    takeCounts(),
    noCounts,
    'the fleet is not silent after the operation, so its counts are incomplete or include idle traffic',
  );
  return cost;
}

function nameOf(index: number): string {
  return String(index).padStart(3, '0');
}

/** Distinct for each number, so that no two values can be stored as one. */
function textOf(bytes: number, number: number): string {
  return String(number).padEnd(bytes, 'x');
}
