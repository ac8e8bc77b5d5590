/**
 * The fail-over that a standby simulates to warm up (`src/sdk/agent/warm-up.ts`). It runs the real code of an election, of the start of a
 * term and of the common requests, so that this code and its validators are compiled before a real term needs them.
 *
 * It takes no input: the seed, the settings and the handlers are fixed, so it does in every process what it does in its test. It holds
 * no real timer or connection, so a caller may abandon it after any step.
 *
 * V8 remembers the shapes of the objects that code has seen, and each further shape slows that code down for good. So the script runs only
 * plain tasks.
 */
import type { Problem } from '../domain/base/errors.ts';
import type { AgentId } from '../domain/base/ids.ts';
import { assert } from '../lib/assert.ts';
import type { RequestOutcome } from '../ports.ts';
import type { AttemptHandler } from '../runtime/agent/attempts/handler-context.ts';
import { silentLog } from '../runtime/messaging/log.ts';
import { FleetNode } from '../runtime/node.ts';
import { settingsWithinHeap } from '../sdk/agent/heap-settings.ts';
import { settingsOf } from '../sdk/fleet/options.ts';
import { messageOf } from '../sdk/requests/request-body.ts';
import { contentTypes, decodeAnswer } from '../wire/encoding/codec.ts';
import type { SessionRequest } from '../wire/messages/waits.ts';
import { subjectOf, type AnswerTo, type OperationName, type RequestBody } from '../wire/operations.ts';
import { subjectsOf } from '../wire/subjects.ts';
import { SimulatedWorld } from './world.ts';

/** Yields after each event of the simulation. The caller must let promise callbacks run before it resumes. */
type Steps<Result = void> = Generator<undefined, Result>;

const FLEET = 'warm-up';
/** Virtual time after which the script is taken to be stuck. */
const DURATION_MS_MAX = 10_000;
const subjects = subjectsOf(FLEET);
const headers = { 'Content-Type': contentTypes.columns };

/** Built as an agent builds them, so that both objects have one shape. */
const settings = settingsWithinHeap(settingsOf(undefined), undefined);
const handlers: Readonly<Record<string, AttemptHandler>> = { task: ({ payload }) => payload };

export function* warmUpScript(): Steps {
  const world = new SimulatedWorld({ seed: FLEET });
  const first = start(world, 'first');
  yield* until(world, () => first.hasJoined);
  const second = start(world, 'second');
  yield* until(world, () => second.elector?.isStandby === true);
  yield* work(world);
  // The standby needs two heartbeats to claim at once, as that of a settled fleet does.
  yield* wait(world, 2 * settings.heartbeatIntervalMs);
  // The next leader inherits these tasks.
  yield* submit(world);
  world.host(first.id).crash();
  yield* until(world, () => second.isLeader);
  // Its subscriptions must reach the broker, because `ask` does not retry.
  yield* wait(world, 10);
  yield* work(world);
  yield* callNobody(world);
}

function start(world: SimulatedWorld, name: string): FleetNode {
  const id = name as AgentId;
  const handles = Object.keys(handlers);
  const node = new FleetNode({
    ports: world.host(id).ports(FLEET, subjects.replies(id)),
    subjects,
    settings,
    id,
    profile: { capabilities: [], priority: 0, slots: 8, electable: true, labels: {}, handles },
    handlers,
    vote: null,
    version: '0.0.0',
    log: silentLog,
  });
  node.start();
  return node;
}

/** Submits tasks and waits for them, as a client does. */
function* work(world: SimulatedWorld): Steps {
  const ids = yield* submit(world);
  yield* ask(
    world,
    'outcomeWaits',
    sessionFor(
      world,
      ids.map((id) => ({ id })),
    ),
  );
  yield* wait(world, 10);
}

/** These requests have no recipient, so they compile their validators and store nothing. */
function* callNobody(world: SimulatedWorld): Steps {
  const ticket = 'a-ticket-for-nobody';
  const message = { type: 'task', name: 'nobody', message: {}, ticket };
  yield* ask(world, 'send', { key: newKey(world), ...message });
  yield* ask(world, 'send', { key: newKey(world), messages: [message] });
  yield* ask(world, 'answerWaits', sessionFor(world, [{ ticket }]));
}

function sessionFor<Wait>(world: SimulatedWorld, waits: readonly Wait[]): SessionRequest<Wait> {
  return { session: newKey(world), request: 0, numbers: [...waits.keys()], waits };
}

function* submit(world: SimulatedWorld): Steps<readonly string[]> {
  const tasks = [{ type: 'task' }, { type: 'task', payload: { text: FLEET } }];
  const answer = yield* ask(world, 'submit', { key: newKey(world), tasks });
  return 'ids' in answer ? answer.ids : [answer.id];
}

/** Bypasses the SDK's client, which would compile validators for the replies. A leader has no use for those. */
function* ask<V extends OperationName>(
  world: SimulatedWorld,
  operation: V,
  body: RequestBody<V>,
): Steps<AnswerTo<V>> {
  const { bus } = world.host('client').ports(FLEET);
  const subject = subjects.api(subjectOf(operation));
  const data = messageOf(operation, body, bus.payloadBytesMax);
  const outcomes: RequestOutcome[] = [];
  bus.request({ subject, data, headers, timeoutMs: DURATION_MS_MAX }, (outcome) => outcomes.push(outcome));
  yield* until(world, () => outcomes.length > 0);
  const [reply] = outcomes;
  assert(reply?.kind === 'reply', `the leader replies to ${operation}`);
  const answer = decodeAnswer(reply.data, reply.headers) as AnswerTo<V> & Partial<Problem>;
  assert(answer.code === undefined || answer.code === 'NOT_FOUND', `the leader admits ${operation}`);
  return answer;
}

function newKey(world: SimulatedWorld): string {
  return world.host('client').ports(FLEET).random.id();
}

function* wait(world: SimulatedWorld, ms: number): Steps {
  const endsAt = world.now + ms;
  yield* until(world, () => world.now >= endsAt);
}

function* until(world: SimulatedWorld, holds: () => boolean): Steps {
  while (!holds()) {
    assert(world.step() && world.now < DURATION_MS_MAX, 'the warm-up makes progress');
    yield;
  }
}
