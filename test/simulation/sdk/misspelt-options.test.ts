/** Misspelt options are compile errors, and an untyped program gets an error with the right spelling. */
import { expect, test } from 'vitest';
import {
  connectFleet,
  joinFleet,
  replayLedger,
  startHttpServer,
  startPrivateServer,
  verifyLedger,
  type ConnectOptions,
  type Fleet,
  type JoinOptions,
  type TaskFilter,
  type TaskInput,
} from '../../../src/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';

/** Bypasses the type check. */
const any = (options: object): never => options as never;
const world = simulateFleet({ seed: 1 });
const agent = world.joinFleet({ id: 'ada', tasks: { echo: ({ payload }) => payload } });
const onFleet = async (call: (fleet: Fleet) => Promise<unknown>): Promise<unknown> =>
  call((await agent).fleet);

test.each<[misspelt: string, meant: string, call: () => unknown]>([
  ['capabilites', 'capabilities', () => joinFleet(any({ id: 'ada', capabilites: ['gpu'] }))],
  ['task', 'tasks', () => joinFleet(any({ id: 'ada', task: {} }))],
  ['ledgerPlacement.tag', 'tags', () => joinFleet(any({ id: 'ada', ledgerPlacement: { tag: ['eu'] } }))],
  ['server', 'servers', () => connectFleet(any({ server: 'nats://elsewhere' }))],
  ['settings.maxRetry', 'maxRetries', () => connectFleet(any({ settings: { maxRetry: 5 } }))],
  ['prot', 'port', () => startHttpServer(any({ prot: 80 }))],
  ['storedir', 'storeDir', () => startPrivateServer(any({ storedir: '/tmp' }))],
  ['onEntries', 'onEntry', () => verifyLedger(any({ onEntries: () => undefined }))],
  ['untilMS', 'untilMs', () => replayLedger(any({ untilMS: 1 }))],
  ['patience', 'patienceMs', () => simulateFleet(any({ seed: 1, patience: 1 }))],
  ['capabilites', 'capabilities', () => world.joinFleet(any({ id: 'bob', capabilites: ['gpu'] }))],
  ['server', 'servers', () => world.connectFleet(any({ server: 'nats://elsewhere' }))],
  ['forMS', 'forMs', () => world.trouble(any({ forMS: 1 }))],
  ['label', 'labels', async () => (await agent).update(any({ label: {} }))],
  ['maxRetry', 'maxRetries', () => onFleet((fleet) => fleet.submit(any({ type: 'echo', maxRetry: 1 })))],
  [
    'tasks.1.typ',
    'type',
    () => onFleet((fleet) => fleet.submitMany(any([{ type: 'echo' }, { typ: 'echo' }]))),
  ],
  [
    'approval.peple',
    'people',
    () => onFleet((fleet) => fleet.submit(any({ type: 'echo', approval: { peple: ['alice'] } }))),
  ],
  // A partial name is not a typo, but still gets a suggestion.
  ['retries', 'maxRetries', () => onFleet((fleet) => fleet.submit(any({ type: 'echo', retries: 1 })))],
  ['staus', 'status', () => onFleet((fleet) => fleet.tasks(any({ staus: 'failed' })))],
  ['dryrun', 'dryRun', () => onFleet((fleet) => fleet.cancelMany({ all: true }, any({ dryrun: true })))],
  ['weigthing', 'weighting', () => onFleet((fleet) => fleet.propose(any({ type: 'x', weigthing: 'equal' })))],
  ['limits', 'limit', () => onFleet((fleet) => fleet.proposals(any({ limits: 5 })))],
  ['states', 'state', () => onFleet((fleet) => fleet.agents(any({ states: 'dead' })))],
  [
    'reasons',
    'reason',
    () =>
      onFleet((fleet) => fleet.vote(any({ proposal: 'p', voter: 'v', decision: 'approve', reasons: '' }))),
  ],
  ['timeoutms', 'timeoutMs', () => onFleet((fleet) => fleet.elect(any({ timeoutms: 5 })))],
  ['timeoutms', 'timeoutMs', () => onFleet((fleet) => fleet.status(any({ timeoutms: 5 })))],
])('%s is refused, and %s is suggested', async (misspelt, meant, call) => {
  const message = `is unknown; did you mean ${meant}?`;
  const refusal = await Promise.resolve()
    .then(call)
    .catch((error: unknown) => error);
  expect(refusal).toMatchObject({
    code: 'INVALID',
    fields: expect.arrayContaining([{ field: misspelt, message }]),
  });
});

test('an undefined option counts as absent, and compiles', async () => {
  const nothing = process.env['NOT_SET'];
  const connecting: ConnectOptions = {
    servers: nothing,
    fleet: nothing,
    user: nothing,
    settings: { quorum: undefined },
  };
  const joining: JoinOptions = { ...connecting, id: 'eve', capabilities: undefined, tasks: undefined };
  const filter: TaskFilter = { type: nothing, status: undefined, limit: undefined };
  const echo: TaskInput = { type: 'echo', target: nothing, maxRetries: undefined, approval: undefined };
  const { joinFleet: join, connectFleet: connect } = simulateFleet({
    seed: 1,
    patienceMs: undefined,
    commitMs: undefined,
  });
  await join({ ...joining, tasks: { echo: () => 'heard' } });
  const fleet = await connect({ ...connecting, settings: { maxRetries: 7 } });
  const task = await fleet.submit(echo);
  expect(await task.result()).toBe('heard');
  expect((await fleet.tasks(filter)).tasks).toMatchObject([{ id: task.id, maxRetries: 7 }]);
});

test('events and their kinds are known to the compiler', async () => {
  const { fleet } = await agent;
  const listen = (): void => undefined;
  for (const kind of ['task.completed', 'task.*', '*.died', '>'] as const)
    fleet.onEvent(kind, listen).close();
  // @ts-expect-error: misspelt.
  expect(() => fleet.onEvent('task.compleeted', listen)).toThrow('did you mean task.completed?');
});
