/**
 * An agent in its own process, for tests that kill it. It takes one JSON argument, and exchanges commands and reports over IPC.
 * Every handler start is reported before the handler runs.
 *
 * `killAt` makes it send itself SIGKILL at an exact point of the nth append after it is armed: `before` it is sent, when it is
 * `sent` and stored but the acknowledgement is unread, or when it is `acked` and its first effect is about to be sent.
 * `wallSkewMs` offsets its wall clock, from the start or on command.
 */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { problemOf } from '../../src/domain/base/errors.ts';
import { settingsFrom } from '../../src/domain/settings/settings.ts';
import { canonical } from '../../src/domain/checks/state-hash.ts';
import { openNatsPorts } from '../../src/nats/ports.ts';
import { FleetNode } from '../../src/runtime/node.ts';
import { keyringOf } from '../../src/sdk/options/encryption-keys.ts';
import { subjectsOf } from '../../src/wire/subjects.ts';
import { account } from './bank-account.ts';
import { tally } from './tally-machine.ts';
import { orderHandlers } from '../archive/support/repeated-orders.ts';
import { defineWorkflow } from '../../src/sdk/definition/task.ts';
import { registryOf } from '../../src/sdk/definition/registry.ts';
import { handlerTableOf } from '../../src/sdk/steps/with-steps.ts';
import { lenient } from './lenient.ts';

const config = JSON.parse(process.argv[2]);
const { servers, fleet, id, priority = 0, slots = 4, replicas } = config;
const { handles = ['echo', 'flaky', 'slow', 'exits', 'dies', 'blocks', 'workflow'] } = config;
const { killAt = null, isElectable = true, isEager = false, settings = {} } = config;
const tell = (message) => process.send?.(message);
const die = () => process.kill(process.pid, 'SIGKILL');
let isArmed = false;
let isDying = false;
let release;
/** Ends the `slow` tasks whose payload has `isHeld`, also those that start later. */
const released = new Promise((resolve) => (release = resolve));
let { wallSkewMs = 0 } = config;
const wallNow = Date.now;
Date.now = () => wallNow() + wallSkewMs;

const write = (level) => (fields, message) => {
  const text = JSON.stringify({ level, id, message, ...fields }, (_, value) =>
    value instanceof Error ? value.stack : value,
  );
  // CONCLAVE_TEST_LOG=info leaves out the debug lines. Any other value writes everything.
  const wanted = process.env.CONCLAVE_TEST_LOG;
  if (wanted === undefined ? level === 'error' : wanted !== 'info' || level !== 'debug')
    process.stderr.write(`${text}\n`);
};
const log = { debug: write('debug'), info: write('info'), warn: write('warn'), error: write('error') };

const subjects = subjectsOf(fleet);
const inboxPrefix = subjects.replies(id);
openNatsPorts({
  keys: keyringOf({}),
  servers,
  fleet,
  role: 'agent',
  id,
  inboxPrefix,
  replicas,
  createLedger: true,
  log,
}).then(run, giveUp);

/** Reports why the agent could not start. */
function giveUp(error) {
  log.error({ error }, 'cannot start');
  process.send({ kind: 'ended', problem: problemOf(error) }, () => process.exit(1));
}

const passedOn = ['close', 'onClosed', 'purge', 'readBounds', 'readSlot', 'rehearse'];

function armed(connection) {
  return {
    ...Object.fromEntries(passedOn.map((name) => [name, connection[name].bind(connection)])),
    get isClosed() {
      return connection.isClosed;
    },
    replicas: connection.replicas,
    snapshots: connection.snapshots,
    values: connection.values,
    append(entry, done) {
      if (isArmed && killAt === 'before') die();
      connection.append(entry, (outcome) => {
        if (isArmed && killAt === 'sent') die();
        if (isArmed && killAt === 'acked') isDying = true;
        done(outcome);
      });
    },
  };
}

/** Wraps a handler to report its start first. */
const heard = (handler) => (task, context) => {
  const { id: name, attempt, fencingToken } = task;
  tell({ kind: 'started', start: { task: name, attempt, fencingToken } });
  return handler(task, context);
};

/** Bytes that look random, and differ between attempts, so that a step which runs again gives another result. */
function bytesFor({ payload, attempt }, name, outputLength) {
  return createHash('shake256', { outputLength }).update(`${payload.mark} ${attempt} ${name}`).digest();
}

/** Such a number, from 0 up to 1. */
const drawFor = (task, name) => bytesFor(task, name, 4).readUInt32BE() / 2 ** 32;

// A replay that took another way would save both payments, or return another winner than it noted.
const saga = defineWorkflow('workflow', { ...lenient, cleanupMs: 3_600_000 }).handle(
  async (task, { step, sleep }) => {
    const { payload } = task;
    const quote = (name) =>
      step(name, () => new Promise((resolve) => setTimeout(resolve, 40 * drawFor(task, name), name)));
    const card = () => (drawFor(task, 'card') < 0.5 ? 'card' : Promise.reject(new Error('declined')));
    try {
      const by = await step('card', card).catch((error) =>
        error.name === 'Cancelled' ? Promise.reject(error) : step('wallet', () => 'wallet'),
      );
      const winner = await Promise.race([
        quote('left'),
        quote('right'),
        sleep('limit', 15).then(() => 'limit'),
      ]);
      await step('noted', () => ({ mark: payload.mark, by, winner }));
      await sleep('hold', payload.sleepMs);
      return { mark: payload.mark, by, winner };
    } finally {
      await step('release', () => null, { cancellable: false });
    }
  },
).handler;

const digestOf = (value) => createHash('sha256').update(JSON.stringify(value)).digest('hex');

// Every value is read back after a sleep in which the task moves to the value stream, and is compared with a digest taken before.
async function archive(task, { step, call, sleep, receive }) {
  const { mark, file, sleepMs } = task.payload;
  const small = await step('small', () => bytesFor(task, 'small', 2_000).toString('hex'));
  const large = await step('large', () => bytesFor(task, 'large', 140_000).toString('hex'));
  const digest = await step('digest', () => digestOf([file, small, large]));
  const message = await receive('file');
  const echoed = await call('copy', { type: 'echo', payload: { mark, large } });
  await sleep('idle', sleepMs);
  const isIntact =
    digestOf([message.file, small, echoed.large]) === digest &&
    file === message.file &&
    large === echoed.large;
  return { mark, isIntact };
}

const registry = registryOf({
  // A step that ran again after its save would draw another number than the children got.
  workflow: async (task, context) => {
    const { mark, sleepMs, isSaga } = task.payload;
    if (isSaga) return saga(task, context);
    if (task.payload.file !== undefined) return archive(task, context);
    const { step, call, sleep, receive } = context;
    const draw = await step('draw', () => drawFor(task, 'draw'));
    const tasks = [0, 1, 2].map((child) => ({ type: 'echo', payload: { mark, draw, child } }));
    const children = await call('children', tasks);
    await sleep('pause', sleepMs);
    const notes = [await receive('first', { type: 'note' }), await receive('second', { type: 'note' })];
    return { mark, draw, children, notes: notes.map(({ number }) => number) };
  },
  echo: (task) => task.payload,
  exits: () => process.exit(3),
  dies: () => die(),
  blocks: ({ payload }) => {
    // Blocks the whole process.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, payload.ms);
  },
  flaky: ({ attempt, payload }) => {
    if (attempt <= payload.failures) throw new Error(`attempt ${attempt} fails`);
    return payload.value ?? attempt;
  },
  tally: tally.handle().handler,
  account: account.handle().handler,
  ...orderHandlers,
  // Runs until the test creates a file with this agent's id in the folder `payload.gate`, also if it is told to stop.
  gated: async (task, { signal }) => {
    signal.addEventListener('abort', () => tell({ kind: 'aborted', task: task.id, attempt: task.attempt }));
    while (!existsSync(`${task.payload.gate}/${id}`)) await new Promise((resolve) => setTimeout(resolve, 10));
    return null;
  },
  slow: (task, { signal, progress }) =>
    new Promise((resolve, reject) => {
      if (task.payload.progress !== undefined) progress(task.payload.progress, `told by ${id}`);
      const finish = () => resolve(task.payload.value ?? null);
      const timer = setTimeout(finish, task.payload.ms);
      if (task.payload.isHeld) void released.then(finish);
      signal.addEventListener('abort', () => {
        tell({ kind: 'aborted', task: task.id, attempt: task.attempt });
        clearTimeout(timer);
        reject(signal.reason);
      });
    }),
});

const meFirst = (candidates) => [...candidates].sort((a, b) => Number(b.id === id) - Number(a.id === id));

function run(real) {
  const bus = new Proxy(real.bus, {
    get(target, name) {
      const member = target[name];
      if (typeof member !== 'function') return member;
      return (...args) => {
        if (isDying && (name === 'publish' || name === 'request')) die();
        return member.apply(target, args);
      };
    },
  });
  const ledger = {
    get broker() {
      return real.ledger.broker;
    },
    get trouble() {
      return real.ledger.trouble;
    },
    follow: real.ledger.follow.bind(real.ledger),
    connect: (done) => {
      real.ledger.connect((outcome) => {
        if (outcome.kind === 'opened') done({ kind: 'opened', connection: armed(outcome.connection) });
        else done(outcome);
      });
    },
  };

  const node = new FleetNode({
    ports: { ...real, bus, ledger },
    subjects,
    settings: settingsFrom(settings),
    id,
    profile: {
      capabilities: [],
      priority,
      slots,
      electable: isElectable,
      labels: {},
      handles,
    },
    handlers: handlerTableOf(registry, { wrap: heard }),
    vote: () => 'approve',
    version: '0.0.0',
    log,
    ...(isEager ? { rank: meFirst } : {}),
    onJoined: () => tell({ kind: 'joined' }),
    onEnded: (problem) => {
      tell({ kind: 'ended', problem });
      void real.close().then(() => process.exit(problem === null ? 0 : 1));
    },
  });

  /** This process's copy of the state; null while it is ahead of the ledger or still catching up. */
  function copyOfState() {
    const { replica, leader } = node.elector;
    if (leader !== null && !leader.committer.isSettled) return null;
    const { sequence } = replica.state;
    const hash = createHash('sha256').update(canonical(replica.state)).digest('hex');
    return { sequence, hash, isLeader: node.isLeader };
  }

  process.on('message', (message) => {
    if (message === 'show') tell({ kind: 'shown', copy: copyOfState() });
    if (message === 'arm') isArmed = true;
    if (message === 'release') release();
    if (message === 'leave') node.leave();
    if (message.silenceMs !== undefined) node.worker.heartbeatTimer.announce(message.silenceMs);
    if (message.wallSkewMs !== undefined) wallSkewMs = message.wallSkewMs;
  });
  process.on('disconnect', () => die());
  node.start();
}
