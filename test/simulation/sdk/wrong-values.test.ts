/** Values that no option takes, from programs without types: each is refused at once, by name, and before anything has begun. */
import { expect, test } from 'vitest';
import {
  connectFleet,
  defineTask,
  joinFleet,
  replayLedger,
  startHttpServer,
  type Fleet,
} from '../../../src/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';

/** Bypasses the type check. */
const any = (value: unknown): never => value as never;
const join = (options: object) => () => joinFleet(any({ id: 'ada', ...options }));
const world = simulateFleet({ seed: 1 });
const agent = world.joinFleet({ id: 'ada' });
const onFleet = (call: (fleet: Fleet) => unknown) => async () => call((await agent).fleet);
const echo = defineTask('echo');

test.each<[wrong: string, says: string, call: () => unknown]>([
  ['servers', 'nats://host:4222', join({ servers: '' })],
  ['servers', 'nats://host:4222', join({ servers: [] })],
  ['servers', 'nats://host:4222', join({ servers: new URL('nats://localhost') })],
  ['servers', 'nats://127.0.0.1:4222', join({ servers: 'nats://local host' })],
  ['servers', 'nats://127.0.0.1:4222', () => connectFleet({ servers: ['nats://localhost:99999'] })],
  ['timeoutMs', 'milliseconds', join({ timeoutMs: '500' })],
  ['joinTimeoutMs', 'milliseconds', join({ joinTimeoutMs: 0 })],
  ['log', 'debug, info, warn and error', join({ log: 'debug' })],
  ['handleSignals', 'true or false', join({ handleSignals: 'no' })],
  ['tasks', 'a list of handlers', join({ tasks: null })],
  ['tasks', 'a list of handlers', join({ tasks: () => 1 })],
  ['origins', 'a list', () => startHttpServer(any({ origins: 'https://ops.example.org' }))],
  ['at', 'a whole number', () => replayLedger(any({ at: '12' }))],
  ['handler', 'a function', () => echo.handle(any(undefined))],
  ['task', 'defineTask', onFleet((fleet) => fleet.submit(any('echo'), any({ x: 1 })))],
  ['payloads', 'a list', onFleet((fleet) => fleet.submitMany(echo, any({ x: 1 })))],
  ['filter', 'an object', onFleet((fleet) => fleet.tasks(any('failed')))],
  ['filter', 'an object', onFleet((fleet) => fleet.agents(any('alive')))],
  ['filter', 'an object', onFleet((fleet) => fleet.proposals(any(null)))],
  ['ballot', 'an object', onFleet((fleet) => fleet.vote(any(undefined)))],
  ['listen', 'a function', onFleet((fleet) => fleet.onEvent('task.completed', any(undefined)))],
  ['timeoutMs', 'milliseconds', onFleet((fleet) => fleet.elect(any({ timeoutMs: '5' })))],
])('a wrong %s is refused with the message that it must be %s', async (wrong, says, call) => {
  const refusal = await Promise.resolve()
    .then(call)
    .catch((error: unknown) => error);
  expect(refusal).toMatchObject({
    code: 'INVALID',
    fields: [{ field: wrong, message: expect.stringContaining(says) as string }],
  });
});
