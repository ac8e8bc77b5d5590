/** A fleet is `healthy` only while work gets done. */
import { describe, expect, test } from 'vitest';
import { rendered } from '../../../src/cli/output/styled.ts';
import { statusText } from '../../../src/cli/commands/status.ts';
import type { Agent, Fleet, JoinOptions } from '../../../src/index.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { simulateFleet, type Simulation } from '../../../src/simulation/sdk.ts';
import { fewProbes } from '../support/idle.ts';

interface Scene extends Simulation {
  readonly join: (options: JoinOptions) => Promise<Agent>;
  readonly warnings: readonly string[];
}

function scene(): Scene {
  const simulation = simulateFleet({ seed: 1 });
  const warnings: string[] = [];
  const warn = (_: object, message: string): void => {
    if (message.startsWith('the fleet is degraded')) warnings.push(message);
  };
  const join = (options: JoinOptions): Promise<Agent> =>
    simulation.joinFleet({
      log: { ...silentLog, warn },
      ...options,
      settings: { ...fewProbes, ...options.settings },
    });
  return { ...simulation, join, warnings };
}

/** The warning must not depend on somebody asking for the status. */
async function expectDegraded({ warnings }: Scene, fleet: Fleet, reason: RegExp): Promise<void> {
  expect(warnings).toEqual([expect.stringMatching(reason)]);
  expect(await fleet.status()).toMatchObject({
    health: 'degraded',
    reasons: [expect.stringMatching(reason)],
  });
}

async function expectHealthy(fleet: Fleet): Promise<void> {
  expect(await fleet.status()).toMatchObject({ health: 'healthy', reasons: [] });
}

function times<T>(length: number, item: T): T[] {
  return Array.from({ length }, () => item);
}

describe('hung handlers', () => {
  const hang = { type: 'hang', runTimeoutMs: 500, maxRetries: 0 };

  test('degrade the fleet while they hold every slot of an agent', async () => {
    const s = scene();
    const { fleet } = await s.join({ id: 'a', slots: 2, tasks: { hang: () => s.sleep(60_000) } });
    await fleet.submit(hang);
    await s.pass(20_000);
    await expectHealthy(fleet);
    await fleet.submit(hang);
    await s.pass(10_000);
    await expectDegraded(s, fleet, /hold every slot of agent `a`\. To fix: restart the agent/);
    await s.pass(35_000);
    await expectHealthy(fleet);
  });

  test('include those that ignore a cancellation', async () => {
    const s = scene();
    const { fleet } = await s.join({ id: 'a', slots: 1, tasks: { hang: () => s.sleep(60_000) } });
    const task = await fleet.submit({ type: 'hang' });
    await s.pass(10_000);
    await expectHealthy(fleet);
    await task.cancel();
    await s.pass(10_000);
    await expectDegraded(s, fleet, /hold every slot of agent `a`/);
  });

  test('do not include a series of handlers that each stop a little late', async () => {
    const s = scene();
    const { fleet } = await s.join({ id: 'a', slots: 1, tasks: { hang: () => s.sleep(4_000) } });
    await fleet.submitMany(times(8, { ...hang, runTimeoutMs: 10 }));
    await s.pass(40_000);
    expect(s.warnings).toEqual([]);
  });
});

test('`conclave status` gives each reason a line of its own', async () => {
  const s = scene();
  const { fleet } = await s.join({ id: 'a', slots: 1, tasks: { hang: () => s.sleep(60_000) } });
  await fleet.submitMany([{ type: 'hang', runTimeoutMs: 500, maxRetries: 0 }, { type: 'unknown' }]);
  await s.pass(10_000);
  expect(rendered(statusText(await fleet.status()), false)).toMatch(
    /degraded.*\n +- handlers that timed out.*\n +- 1 pending task/,
  );
});

describe('starved tasks', () => {
  test('degrade the fleet when their only agent was left draining, unless they are paused', async () => {
    const s = scene();
    const { fleet } = await s.join({ id: 'a' });
    await s.join({ id: 'b', tasks: { scan: () => 1 } });
    await fleet.drain('b');
    const task = await fleet.submit({ type: 'scan' });
    await s.pass(110_000);
    await expectHealthy(fleet);
    await s.pass(45_000);
    await expectDegraded(
      s,
      fleet,
      /`scan` has waited 2 min although agent `b` has a free slot.*conclave resume b/,
    );
    await fleet.pause('type:scan');
    await expectHealthy(fleet);
    await fleet.resume('type:scan');
    await fleet.resume('b');
    await task.outcome();
    await expectHealthy(fleet);
  });

  test('degrade the fleet when an agent is reserved for a task that must run alone', async () => {
    const s = scene();
    const { fleet } = await s.join({ id: 'a', priority: 9, settings: { forgetMembersMs: 20_000 } });
    const worker = { electable: false, slots: 4, tasks: { work: () => s.sleep(3_600_000) } };
    const [, other] = await fleet.submitMany(times(2, { type: 'work' }));
    for (const id of ['crash-1', 'crash-2']) {
      await s.join({ ...worker, id });
      await s.pass(2_000);
      s.hostOf(id).crash();
      await s.pass(10_000);
    }
    await other?.cancel();
    await fleet.pause('type:work');
    await s.join({ ...worker, id: 'b', tasks: { ...worker.tasks, long: worker.tasks.work } });
    await fleet.submit({ type: 'long' });
    await fleet.resume('type:work');
    await s.pass(160_000);
    await expectDegraded(
      s,
      fleet,
      /agent `b` has a free slot \(the agent is reserved for a task that must run alone/,
    );
  });

  test('do not include a backlog behind busy agents, also while another agent is drained', async () => {
    const s = scene();
    const tasks = { scan: () => s.sleep(200_000) };
    const { fleet } = await s.join({ id: 'a', slots: 1, tasks });
    await s.join({ id: 'b', tasks });
    await fleet.drain('b');
    await fleet.submitMany(times(5, { type: 'scan' }));
    await s.pass(250_000);
    await expectHealthy(fleet);
    expect(s.warnings).toEqual([]);
  });
});

describe('a failing type', () => {
  const tasks: JoinOptions['tasks'] = {
    mail: ({ payload }) => {
      if (payload === 'bad') throw new Error('refused');
    },
    other: () => 1,
  };
  const bad = { type: 'mail', payload: 'bad', maxRetries: 0 };

  async function run(fleet: Fleet, inputs: readonly { readonly type: string }[]): Promise<void> {
    for (const handle of await fleet.submitMany(inputs)) await handle.outcome();
  }

  test('degrades the fleet from the tenth failure, for five minutes', async () => {
    const s = scene();
    const { fleet } = await s.join({ id: 'a', fleet: 'shop', tasks });
    await run(fleet, [...times(9, bad), ...times(2, { type: 'mail' }), ...times(50, { type: 'other' })]);
    await expectHealthy(fleet);
    await run(fleet, [bad]);
    await s.pass(280_000);
    await expectDegraded(s, fleet, /10 of 12 tasks of type `mail` failed.*--type mail --fleet shop/);
    await s.pass(35_000);
    await expectHealthy(fleet);
  });

  test('is not reported when half of its tasks complete', async () => {
    const { fleet } = await scene().join({ id: 'a', tasks });
    await run(fleet, [...times(20, { type: 'mail' }), ...times(20, bad)]);
    await expectHealthy(fleet);
  });

  test('counts a task that fails again after a manual retry once', async () => {
    const s = scene();
    const { fleet } = await s.join({ id: 'a', tasks });
    await run(fleet, times(10, bad));
    await fleet.retryMany({ type: 'mail' });
    await s.pass(30_000);
    expect(await fleet.status()).toMatchObject({ reasons: [expect.stringContaining('10 of 10 tasks')] });
  });

  test('is still reported by the next leader', async () => {
    const s = scene();
    const first = await s.join({ id: 'a', priority: 9, tasks });
    const { fleet } = await s.join({ id: 'b', tasks });
    await run(fleet, times(10, bad));
    await first.leave();
    await s.pass(3_000);
    const reasons = [expect.stringContaining('10 of 10 tasks of type `mail`')];
    expect(await fleet.status()).toMatchObject({ leader: 'b', health: 'degraded', reasons });
  });

  test('is not invented by the next leader when every success was dropped', async () => {
    const s = scene();
    const settings = { endedTasksMs: 30_000 };
    const first = await s.join({ id: 'a', priority: 9, tasks, settings });
    const { fleet } = await s.join({ id: 'b', tasks, settings });
    await run(fleet, [...times(50, { type: 'mail' }), ...times(10, bad)]);
    await s.pass(60_000);
    await expectHealthy(fleet);
    await first.leave();
    await s.pass(3_000);
    await expectHealthy(fleet);
  });

  test('is not invented by the next leader when successes were dropped', async () => {
    const s = scene();
    const settings = { endedTasksMax: 40 };
    const first = await s.join({ id: 'a', priority: 9, tasks, settings });
    const { fleet } = await s.join({ id: 'b', tasks, settings });
    await run(fleet, [...times(20, { type: 'mail' }), ...times(15, bad)]);
    await s.pass(70_000);
    for (const _ of [1, 2, 3, 4]) await run(fleet, times(20, { type: 'other' }));
    await first.leave();
    await s.pass(3_000);
    await expectHealthy(fleet);
  });
});
