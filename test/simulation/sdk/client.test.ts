/** A client waits until its timeout, but no longer than a reply is still possible. */
import { expect, test } from 'vitest';
import { problem, type ErrorCode } from '../../../src/domain/base/errors.ts';
import type { Incoming } from '../../../src/ports.ts';
import { answer, refuse } from '../../../src/runtime/messaging/respond.ts';
import { Fleet } from '../../../src/sdk/fleet.ts';
import type { FleetOptions } from '../../../src/sdk/fleet/session.ts';
import { SimulatedWorld } from '../../../src/simulation/index.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';
import type { ApiSubject } from '../../../src/wire/operations.ts';
import { soundAnswers } from '../../support/reply-samples.ts';

const subjects = subjectsOf('red');
const mark = { term: 1, sequence: 5 };

interface Played {
  readonly world: SimulatedWorld;
  readonly fleet: Fleet;
  /** Sets the leader's handler for this operation. */
  readonly serve: (operation: ApiSubject, handle: (message: Incoming) => void) => void;
  /** The call's value or error. */
  readonly outcome: (call: Promise<unknown>) => Promise<unknown>;
}

function play(options: FleetOptions = {}): Played {
  const world = new SimulatedWorld({ seed: 1 });
  const { bus } = world.host('leader').ports('red');
  return {
    world,
    fleet: new Fleet(world.host('client').ports('red'), 'red', options),
    serve: (operation, handle) => {
      bus.subscribe(subjects.api(operation), handle);
    },
    outcome: (call) =>
      world.settle(
        call.catch((error: unknown) => error),
        { withinMs: 120_000 },
      ),
  };
}

/** A leader that answers a trigger, and is followed by the next one so much later. */
function slowElection({ world, serve }: Played, ms: number): void {
  serve('trigger', (message) => answer(message, { term: 1 }, mark));
  serve('status', (message) => {
    const isOver = world.now >= ms;
    const who = { hasLeader: isOver, leader: isOver ? 'b' : null, term: isOver ? 2 : 1 };
    answer(message, { ...(soundAnswers.status as object), ...who }, mark);
  });
}

test("an election is awaited for as long as the fleet's other calls", async () => {
  const patient = play({ timeoutMs: 60_000 });
  slowElection(patient, 30_000);
  expect(await patient.outcome(patient.fleet.elect())).toEqual({ leader: 'b', term: 2 });
  const hasty = play({ timeoutMs: 1_000 });
  slowElection(hasty, 10_000);
  expect(await hasty.outcome(hasty.fleet.elect())).toMatchObject({ code: 'TIMEOUT' });
});

const waits = {
  result: ({ fleet }) => fleet.handle('t').result(),
  outcome: ({ fleet }) => fleet.handle('t').outcome(),
  assigned: ({ fleet }) => fleet.handle('t').assigned(),
  decision: ({ fleet }) => fleet.decision('p'),
} satisfies Record<string, (played: Played) => Promise<unknown>>;

const operations = {
  result: 'outcomes',
  outcome: 'outcomes',
  assigned: 'outcomes',
  decision: 'proposal',
} as const;
const kinds = Object.keys(waits) as (keyof typeof waits)[];
const refusals: readonly ErrorCode[] = ['FORBIDDEN', 'INVALID'];

test.each(kinds.flatMap((kind) => refusals.map((code) => ({ kind, code }))))(
  '$kind refused with $code fails at once with that error',
  async ({ kind, code }) => {
    const played = play();
    played.serve(operations[kind], (message) => refuse(message, problem(code, 'no'), mark));
    expect(await played.outcome(waits[kind](played))).toMatchObject({ code, message: 'no' });
  },
);

test('a pending wait fails when a later request is permanently refused', async () => {
  const played = play();
  let isRefused = false;
  played.serve('outcomes', (message) => {
    if (isRefused) refuse(message, problem('FORBIDDEN', 'not any more'), mark);
    else played.world.after(1_000, () => answer(message, { epoch: 'e', numbers: [], results: [] }, mark));
  });
  const ended = played.fleet.handle('t').outcome();
  played.world.runFor(5_000);
  isRefused = true;
  expect(await played.outcome(ended)).toMatchObject({ code: 'FORBIDDEN' });
});

test('a wait survives temporary refusals and timeouts', async () => {
  const played = play({ timeoutMs: 1_000 });
  const waiting = played.fleet.handle('t').result();
  played.world.runFor(20_000);
  let isReady = false;
  played.serve('outcomes', (message) => {
    if (!isReady) refuse(message, problem('NO_LEADER', 'not yet'), mark);
    else
      answer(
        message,
        {
          epoch: 'e',
          numbers: [1],
          results: [{ id: 't', status: 'completed', result: 7, agent: 'a', attempt: 1 }],
        },
        mark,
      );
  });
  played.world.runFor(20_000);
  isReady = true;
  expect(await played.outcome(waiting)).toBe(7);
});

/** Electable standbys exist, and the first leader appears after this delay. */
function slowStart({ world, serve }: Played, ms: number): void {
  const status = { ...(soundAnswers.status as object), hasLeader: false, reasons: ['nobody leads'] };
  serve('status', (message) => answer(message, status, { term: 0, sequence: 0 }));
  world.after(ms, () => {
    serve('submit', (message) => answer(message, { id: 't' }, mark));
  });
}

test("a call waits up to a minute for a fleet's first leader, unless it sets a timeout", async () => {
  const patient = play();
  slowStart(patient, 50_000);
  expect(await patient.outcome(patient.fleet.submit({ type: 'scan' }))).toMatchObject({ id: 't' });
  const hasty = play({ timeoutMs: 15_000 });
  slowStart(hasty, 50_000);
  expect(await hasty.outcome(hasty.fleet.submit({ type: 'scan' }))).toMatchObject({ code: 'NO_LEADER' });
  expect(hasty.world.now).toBeLessThan(16_000);
  const deserted = play();
  expect(await deserted.outcome(deserted.fleet.submit({ type: 'scan' }))).toMatchObject({
    code: 'NO_LEADER',
  });
  expect(deserted.world.now).toBeLessThan(16_000);
});

test('a leader that only the status knows of makes a call wait, and is no refusal', async () => {
  const { fleet, serve, outcome } = play();
  const status = { ...(soundAnswers.status as object), hasLeader: true };
  serve('status', (message) => answer(message, status, mark));
  expect(await outcome(fleet.submit({ type: 'scan' }))).toMatchObject({ code: 'NO_LEADER' });
});
