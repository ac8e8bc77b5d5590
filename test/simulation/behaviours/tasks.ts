/** The lifecycle of tasks. */
import type { Decision } from '../../../src/domain/base/events.ts';
import { HUNG_RETRY_WAIT_MS } from '../../../src/domain/placement/hung-retries.ts';
import { expectThat, play, type Behaviours, type Stage } from './stage.ts';
import { defineTask, defineWorkflow } from '../../../src/sdk/definition/task.ts';

const nobody = { requiredCapabilities: ['nobody-has-this'] };

async function fleetOf(stage: Stage, vote: Decision = 'approve'): Promise<void> {
  const agent = { vote: () => vote, slots: 2 };
  stage.join({ a: { ...agent, priority: 1 }, b: agent, c: { ...agent, electable: false } });
  await stage.led('a');
  await stage.stand({ a: 'alive', b: 'alive', c: 'alive' });
}

async function cancels(stage: Stage, id: string, expected: string): Promise<void> {
  const answer = await stage.ask(stage.client.cancel(id));
  expectThat(answer === expected, `the answer is ${expected}, not ${answer}`);
  await stage.becomes(id, 'cancelled');
  expectThat((await stage.refusalOf(stage.client.cancel(id))) === 'ALREADY_ENDED', 'it has ended');
}

export const tasks: Behaviours = {
  'a task is assigned, runs, and completes': play({}, async (stage) => {
    await fleetOf(stage);
    const handle = await stage.ask(stage.client.submit({ type: 'work', payload: { ms: 500 } }));
    await stage.becomes(handle.id, 'running', 300);
    await stage.ask(handle.result());
    expectThat(stage.task(handle.id).status === 'completed', 'completed');
  }),

  'a failing task is retried with growing delays until its retries run out, and can be retried manually':
    play({}, async (stage) => {
      await fleetOf(stage);
      const id = await stage.submit({ failures: 3 }, { maxRetries: 2 });
      await stage.becomes(id, 'failed', 15_000);
      const { attempts, failures } = stage.task(id);
      expectThat(attempts.length === 3 && failures === 3, 'three attempts');
      const pause = (i: number): number => (attempts[i + 1]?.assignedAt ?? 0) - (attempts[i]?.endedAt ?? 0);
      expectThat(pause(0) >= 250 && pause(1) >= 500, 'with growing pauses');
      await stage.ask(stage.client.retry(id));
      await stage.becomes(id, 'completed');
    }),

  'an attempt that runs too long is stopped and another follows': play({}, async (stage) => {
    await fleetOf(stage);
    const id = await stage.submit({ ms: 5_000 }, { runTimeoutMs: 500, maxRetries: 1 });
    await stage.becomes(id, 'failed', 6_000);
    expectThat(
      stage.task(id).attempts.every(({ end }) => end === 'timedOut'),
      'both timed out',
    );
    await stage.run(1_000);
    expectThat(
      stage.aborted.filter((each) => each.includes(id)).length === 2,
      'both handlers were told to stop',
    );
  }),

  'a run timeout stops only its own attempt, even when the ledger is slow': play({}, async (stage) => {
    await fleetOf(stage);
    const id = await stage.submit({ ms: 10_000 }, { runTimeoutMs: 500, maxRetries: 5 });
    await stage.becomes(id, 'running');
    await stage.run(400);
    stage.world.ledger(stage.fleet.name).holdNextAppend('a');
    const wasToldToStop = (attempt: number): boolean =>
      stage.aborted.some((each) => each.endsWith(`${id}/${attempt}`));
    await stage.until('the first is told to stop', () => wasToldToStop(1));
    await stage.run(50);
    expectThat(stage.task(id).attempt === 2 && !wasToldToStop(2), 'the second goes on');
  }),

  'a task expires while it waits for its retry': play({}, async (stage) => {
    await fleetOf(stage);
    const backoff = { firstMs: 60_000, maxMs: 60_000 };
    const id = await stage.submit({ failures: 1 }, { backoff, expiresMs: 2_000 });
    await stage.becomes(id, 'scheduled');
    await stage.becomes(id, 'failed', 4_000);
    expectThat(stage.task(id).error?.code === 'EXPIRED', 'it has expired');
  }),

  'a task waits for the approval that its type requires': play({}, async (stage) => {
    const work = defineTask('work', { approval: { people: ['alice'] } }).handle(() => null).handler;
    stage.join({ a: { handlers: { work } } });
    await stage.led('a');
    const id = await stage.submit({});
    await stage.becomes(id, 'awaiting_approval');
    const proposal = stage.task(id).spec.proposal ?? '';
    await stage.ask(stage.client.vote({ proposal, person: 'alice', decision: 'approve' }));
    await stage.becomes(id, 'completed');
  }),

  'a task gets the defaults that its type computes, and waits for their delay': play({}, async (stage) => {
    const defaults = (payload: unknown) => ({ priority: 9, ...(payload as object) });
    const work = defineTask('work', { defaults }).handle(() => null).handler;
    stage.join({ a: { handlers: { work } } });
    await stage.led('a');
    const soon = await stage.submit({});
    await stage.becomes(soon, 'completed');
    expectThat(stage.task(soon).spec.priority === 9, 'it has the defaults');
    const later = await stage.submit({ delayMs: 3_000 } as never);
    await stage.becomes(later, 'scheduled');
    await stage.becomes(later, 'completed');
  }),

  'a retry delivers a message that was refused': play({}, async (stage) => {
    let isCorrected = false;
    const validate = (value: unknown) => (isCorrected ? { value } : { issues: [{ message: 'is wrong' }] });
    const messages = { '~standard': { version: 1, vendor: 'test', validate } } as const;
    const { handler } = defineWorkflow('work', { messages }).handle((_, { receive }) => receive('news'));
    stage.join({ a: { handlers: { work: handler } } });
    await stage.led('a');
    const id = await stage.submit({});
    await stage.world.settle(stage.client.send(id, 'news'));
    await stage.until('the message is kept', () => stage.ledger.failed.size === 1);
    isCorrected = true;
    await stage.world.settle(stage.client.retry(id));
    await stage.becomes(id, 'completed');
  }),

  'a retry finishes a cancelled run': play({}, async (stage) => {
    let isUp = false;
    const shipments: number[] = [];
    const { handler } = defineWorkflow('work').handle(async (_, { step }) => {
      await step('charge', () => null);
      const ship = ({ attempt }) => (isUp ? shipments.push(attempt) : Promise.reject(new Error('down')));
      await step('ship', ship, { retryAfter: () => 3_600_000 });
    });
    stage.join({ a: { handlers: { work: handler } } });
    await stage.led('a');
    const id = await stage.submit({});
    await stage.becomes(id, 'suspended');
    await cancels(stage, id, 'cancelling');
    isUp = true;
    await stage.ask(stage.client.retry(id, { finish: true }));
    await stage.until('it has shipped', () => shipments.length > 0);
  }),

  'a retry asks again for an approval whose vote has expired': play({}, async (stage) => {
    await fleetOf(stage);
    const id = await stage.submit({}, { approval: { people: ['alice'], timeoutMs: 3_000 } });
    await stage.becomes(id, 'failed');
    await stage.ask(stage.client.retry(id, { askAgain: true }));
    await stage.becomes(id, 'awaiting_approval');
    const proposal = stage.task(id).spec.proposal ?? '';
    await stage.ask(stage.client.vote({ proposal, person: 'alice', decision: 'approve' }));
    await stage.becomes(id, 'completed');
  }),

  'a daemon starts again after a loss': play({}, async (stage) => {
    await fleetOf(stage);
    const id = await stage.submit({ ms: 60_000 }, { daemon: true, agent: 'c', backoff: { firstMs: 2_000 } });
    await stage.becomes(id, 'running');
    stage.fleet.kill('c');
    await stage.becomes(id, 'scheduled', 15_000);
    await stage.becomes(id, 'pending');
  }),

  'an unassigned task is cancelled at once': play({}, async (stage) => {
    await fleetOf(stage);
    await cancels(stage, await stage.submit({}, nobody), 'cancelled');
    await cancels(stage, await stage.submit({}, { delayMs: 60_000 }), 'cancelled');
    const gated = await stage.submit({}, { approval: { people: ['somebody'] } });
    expectThat(stage.task(gated).status === 'awaiting_approval', 'it waits for approval');
    await cancels(stage, gated, 'cancelled');
    const proposal = stage.task(gated).spec.proposal ?? '';
    const { status } = await stage.ask(stage.client.decision(proposal));
    expectThat(status === 'withdrawn', 'nobody need vote on it any more');
    const late = stage.client.vote({ proposal, person: 'somebody', decision: 'approve' });
    expectThat((await stage.refusalOf(late)) === 'PROPOSAL_CLOSED', 'and nobody can');
  }),

  'a running task is cancelled when its handler has stopped': play({}, async (stage) => {
    await fleetOf(stage);
    const id = await stage.submit({ ms: 10_000 });
    await stage.becomes(id, 'running');
    await cancels(stage, id, 'cancelling');
    const deaf = await stage.submit({ ms: 3_000, isUnresponsive: true });
    await stage.becomes(deaf, 'running');
    await stage.ask(stage.client.cancel(deaf));
    await stage.run(1_000);
    expectThat(stage.task(deaf).status === 'cancelling', 'its handler goes on');
    await stage.becomes(deaf, 'cancelled');
  }),

  'a task that finishes its work despite a cancellation is completed': play({}, async (stage) => {
    let finish = (): void => undefined;
    const finished = new Promise<void>((resolve) => (finish = resolve));
    const { handler } = defineTask('work').handle(() => finished);
    stage.join({ a: { handlers: { work: handler } } });
    await stage.led('a');
    const id = await stage.submit({});
    await stage.becomes(id, 'running');
    expectThat((await stage.ask(stage.client.cancel(id))) === 'cancelling', 'its handler goes on');
    finish();
    await stage.becomes(id, 'completed');
  }),

  'a task that is assigned to a frozen agent is cancelled when that agent is dead': play(
    { settings: { deadAfterIntervals: 5 } },
    async (stage) => {
      await fleetOf(stage);
      stage.join({ w: { electable: false, capabilities: ['x'] } });
      await stage.stand({ w: 'alive' });
      stage.world.host('w').pause();
      const id = await stage.submit({}, { requiredCapabilities: ['x'] });
      await stage.becomes(id, 'assigned');
      expectThat((await stage.ask(stage.client.cancel(id))) === 'cancelling', 'its agent has not answered');
      await stage.becomes(id, 'cancelled', 8_000);
      stage.world.host('w').resume();
      await stage.stand({ w: 'alive' });
    },
  ),

  'a task waits for its approval, and then for its time': play({}, async (stage) => {
    await fleetOf(stage);
    const approval = {};
    const soon = await stage.submit({}, { approval });
    expectThat(stage.task(soon).spec.proposal !== null, 'it has a proposal');
    await stage.becomes(soon, 'completed', 2_000);
    const later = await stage.submit({}, { approval, delayMs: 3_000 });
    await stage.becomes(later, 'scheduled', 1_000);
    await stage.run(1_500);
    expectThat(stage.task(later).attempt === 0, 'it is not yet time');
    await stage.becomes(later, 'completed', 3_000);
  }),

  'a task that is not approved fails and never runs': play({}, async (stage) => {
    await fleetOf(stage, 'reject');
    const id = await stage.submit({}, { approval: {} });
    await stage.becomes(id, 'failed', 2_000);
    expectThat(
      stage.task(id).attempt === 0 && stage.task(id).error?.code === 'NOT_APPROVED',
      'for that reason',
    );
  }),

  'a task is not started before its time': play({}, async (stage) => {
    await fleetOf(stage);
    const id = await stage.submit({}, { delayMs: 2_000 });
    expectThat(stage.task(id).status === 'scheduled', 'it is scheduled');
    await stage.run(1_500);
    expectThat(stage.task(id).status === 'scheduled', 'it is still scheduled');
    await stage.becomes(id, 'completed', 1_000);
  }),

  "a dead agent's tasks are reassigned": play({}, async (stage) => {
    await fleetOf(stage);
    const ids = await Promise.all([1, 2, 3, 4].map(() => stage.submit({ ms: 1_500 })));
    for (const id of ids) await stage.becomes(id, 'running');
    stage.fleet.kill('c');
    for (const id of ids) await stage.becomes(id, 'completed', 10_000);
    const lost = ids.filter((id) => stage.task(id).attempts.some(({ end }) => end === 'lost'));
    expectThat(lost.length > 0, 'something was lost and done by another');
  }),

  'tasks that a restarted agent has forgotten are reassigned': play({}, async (stage) => {
    await fleetOf(stage);
    stage.join({ w: { electable: false, capabilities: ['x'] } });
    await stage.stand({ w: 'alive' });
    const id = await stage.submit({ ms: 1_000 }, { requiredCapabilities: ['x'] });
    await stage.becomes(id, 'running');
    stage.fleet.revive('w');
    await stage.becomes(id, 'completed', 10_000);
    const { attempts } = stage.task(id);
    expectThat(attempts[0]?.end === 'lost' && attempts[1]?.end === 'completed', 'lost, then done');
  }),

  'an attempt whose agent was wrongly declared dead continues': play(
    { settings: { deadAfterIntervals: 5 } },
    async (stage) => {
      await fleetOf(stage);
      stage.join({ w: { electable: false, capabilities: ['x'] } });
      await stage.stand({ w: 'alive' });
      const id = await stage.submit({ ms: 1_000 }, { requiredCapabilities: ['x'] });
      await stage.becomes(id, 'running');
      stage.world.host('w').pause();
      await stage.stand({ w: 'dead' });
      stage.world.host('w').resume();
      await stage.becomes(id, 'completed');
      expectThat(stage.task(id).attempt === 1, 'its result was recorded');
    },
  ),

  'a task whose timed-out handler holds the only slot fails': play({}, async (stage) => {
    stage.join({ a: {} });
    await stage.led('a');
    const id = await stage.submit(
      { ms: 2 * HUNG_RETRY_WAIT_MS, isUnresponsive: true },
      { runTimeoutMs: 100 },
    );
    await stage.run(HUNG_RETRY_WAIT_MS);
    await stage.becomes(id, 'failed');
  }),

  'work continues under a new leader without loss or duplication': play({}, async (stage) => {
    await fleetOf(stage);
    const ids = await Promise.all([0, 1, 2, 3, 4, 5].map((i) => stage.submit({ ms: 300 * i })));
    await stage.run(200);
    stage.fleet.kill('a');
    for (const id of ids) await stage.becomes(id, 'completed', 10_000);
  }),
};
