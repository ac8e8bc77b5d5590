/** The scheduler and `explain`, compared with the reference scheduler on seeded fleets. `RUNS=n` and `SEED=n` try more of them. */
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import type { EventOf } from '../../../src/domain/base/events.ts';
import { isPresent, type Member, type Task } from '../../../src/domain/base/state.ts';
import { explain } from '../../../src/domain/placement/explain/explain.ts';
import { decideHungRetry } from '../../../src/domain/placement/hung-retries.ts';
import { mustRunAlone } from '../../../src/domain/tasks/running-alone.ts';
import { nextNamed } from '../../../src/domain/workflows/names.ts';
import { runsOf } from '../../support/sample.ts';
import { LimitedFleet } from '../support/limited-fleet.ts';
import { MixedFleet, mixedHistories, type MixedStep } from '../support/mixed-fleet.ts';
import { ReferenceScheduler } from '../support/placement-reference.ts';

const numRuns = Number(process.env['RUNS'] ?? runsOf(320));

/** Lets a fleet and the reference scheduler live through the same steps, and notes the situations that they meet. */
class Comparison {
  readonly #fleet: MixedFleet;
  readonly #seen: Set<string>;
  readonly #explained = new Set<string>();
  #reference: ReferenceScheduler;
  #isPlacing = false;

  constructor(fleet: MixedFleet, seen: Set<string>) {
    this.#fleet = fleet;
    this.#seen = seen;
    this.#reference = this.#newReference();
    fleet.afterEvent = (event) => this.#reference.observe(event);
    fleet.beforeEvent = (event) => {
      if (event.type === 'task.assigned') this.#checkAssignment(event);
      if (event.type === 'task.attemptReturned' && this.#isPlacing)
        expect(event.id).toBe(this.#reference.misplaced()?.spec.id);
    };
  }

  take(step: MixedStep): void {
    const fleet = this.#fleet;
    if (step.kind === 'place') this.#place(step.capacity);
    else if (step.kind !== 'failOver') fleet.act(step);
    else {
      fleet.failOver();
      this.#reference = this.#newReference();
    }
  }

  #newReference(): ReferenceScheduler {
    const fleet = this.#fleet;
    const reference = new ReferenceScheduler(fleet.state, fleet.roster);
    reference.isOnProbation = (member, type) =>
      fleet.placement.avoidance.memory.probation.isChosenLast(member, type, fleet.at);
    return reference;
  }

  #place(capacity: number): void {
    const [fleet, reference] = [this.#fleet, this.#reference];
    reference.begin(fleet.at);
    this.#isPlacing = true;
    const assigned = fleet.place(capacity);
    this.#isPlacing = false;
    if (assigned.length === capacity) return;
    expect(reference.next(), 'a slot is wasted').toBeNull();
    // The leader sleeps until `roomAt`, so nothing may become possible earlier.
    expect(reference.wouldStartAt((fleet.placement.roomAt ?? fleet.at + 5_000) - 1)).toBe(false);
    for (const task of reference.ready()) this.#checkHungRetry(task);
    const pending = reference.ready();
    // Without any heartbeat, a process other than the leader assumes that it reads the past.
    const hearsAgents = [...fleet.state.members.values()].some(
      (each) => isPresent(each) && fleet.roster.featuresOf(each) !== null,
    );
    for (const task of pending) {
      const rules = this.#rulesAgainst(task);
      // An explanation is costly, so each combination of rules is explained once in a fleet.
      const key = `${task.spec.type} ${task.spec.options?.cost} ${rules.join('|')}`;
      const hasFreeAgent = rules.some((each) => each.length === 0);
      if (hearsAgents && (hasFreeAgent || !this.#explained.has(key))) this.#checkExplanation(task, pending);
      this.#explained.add(key);
    }
  }

  #checkAssignment({ id, agent, attempt }: EventOf<'task.assigned'>): void {
    const [task, member] = [this.#fleet.task(id), this.#fleet.member(agent)];
    const placed = { id, agent, attempt };
    expect(placed).toEqual(this.#reference.next());
    this.#reference.assigning(placed);
    const { options, priority } = task.spec;
    const isPassedOver = (other: Task) =>
      other.ordinal < task.ordinal &&
      other.spec.priority === priority &&
      this.#reference.obstacles(member, other).length === 0 &&
      Object.values(this.#reference.holds(other)).flat().length === 0;
    this.#note({
      'a group passes an older task':
        options?.group !== undefined && this.#reference.ready().some(isPassedOver),
      'a task starts for its wait': this.#reference.isPromoted,
      'an overdue task starts before its replacement':
        options?.maxDelayMs !== undefined && nextNamed(this.#fleet.state, task.spec) !== undefined,
      'a daemon starts': task.daemon !== undefined,
      'a task starts alone': mustRunAlone(task),
      'a woken task starts': task.durable !== undefined,
      'a retired agent continues a task': member.profile.retired === true && options?.agent === undefined,
    });
  }

  /** Asks what the check for a hung retry would decide, without letting it end the task. A hung limit is a reason of its own. */
  #checkHungRetry(task: Task): void {
    if (task.attempts.at(-1)?.end !== 'timedOut' || this.#reference.holds(task).running.length > 0) return;
    const emit = vi.fn();
    decideHungRetry(Object.create(this.#fleet, { emit: { value: emit } }), task);
    const isHung = this.#reference.areAllSlotsHung(task);
    expect(emit.mock.calls.length > 0, 'a hung retry fails').toBe(isHung);
    this.#note({ 'a hung retry fails': isHung });
  }

  /** By agent. A rule counts as met only where it alone keeps the task from an agent, since a fault in it would not show otherwise. */
  #rulesAgainst(task: Task): string[][] {
    const holds = Object.entries(this.#reference.holds(task)).filter(([, scopes]) => scopes.length > 0);
    return Array.from(this.#fleet.state.members.values(), (member) => {
      const rules = [...this.#reference.obstacles(member, task), ...holds.map(([name]) => name)];
      if (rules.length === 1)
        this.#note({ [rules[0]]: true, 'hung slot': rules[0] === 'slot' && member.lingering.size > 0 });
      return rules;
    });
  }

  #checkExplanation(task: Task, pending: readonly Task[]): void {
    const [{ state, roster, at }, reference] = [this.#fleet, this.#reference];
    const stateOf = ({ id, status }: Member) =>
      status === 'alive' && !roster.isEligible(id) ? 'suspect' : status;
    const { featuresOf, versionsOf, maxPayloadOf } = roster;
    const facts = {
      featuresOf,
      versionsOf,
      maxPayloadOf,
      now: at,
      stateOf,
      progress: null,
      withheldSlots: [...this.#fleet.placement.withheldSlots()],
      pending,
      pendingTotal: pending.length,
    };
    const { agents, limits = [], text } = explain(state, task, facts);
    const members = [...state.members.values()].filter(isPresent);
    const takers = members.filter((member) => reference.obstacles(member, task).length === 0);
    const { pauses, running, starts } = reference.holds(task);
    const named = (kind: string) => limits.filter((each) => each.kind === kind).map(({ name }) => name);
    const found = {
      takers: agents
        .filter(({ canTake }) => canTake)
        .map(({ id }) => id)
        .sort(),
      isPaused: text.includes('was paused'),
      running: named('running').sort(),
      unnamedWindows: starts.filter((name) => !named('starts').includes(name)),
      // The pass has ended, so a task that seems to wait only for its turn is held by a rule that `explain` does not know.
      lacksReason: text.startsWith('waits for its turn') && !text.includes('must run alone'),
    };
    expect(found, text).toEqual({
      takers: takers.map(({ id }) => id).sort(),
      isPaused: pauses.length > 0,
      running: running.sort(),
      unnamedWindows: [],
      lacksReason: false,
    });
  }

  #note(situations: Record<string, boolean>): void {
    for (const [name, isMet] of Object.entries(situations)) if (isMet) this.#seen.add(name);
  }
}

const situations = [
  ...['state', 'handler', 'capabilities', 'name', 'version', 'features', 'size', 'heartbeat', 'retirement'],
  ...['approval', 'defaults'],
  ...['slot', 'hung slot', 'keptSlot', 'downDaemon', 'reserved', 'pauses', 'running', 'starts'],
  'a group passes an older task',
  'a hung retry fails',
  'a task starts for its wait',
  'an overdue task starts before its replacement',
  'a daemon starts',
  'a task starts alone',
  'a woken task starts',
  'a retired agent continues a task',
];

test('every assignment and every explanation agrees with the reference scheduler', async () => {
  const fleets = new Map(situations.map((name) => [name, 0]));
  await fc.assert(
    fc.property(mixedHistories, ([agents, steps, settings]) => {
      const seen = new Set<string>();
      const comparison = new Comparison(new MixedFleet(agents, settings), seen);
      for (const step of steps) comparison.take(step);
      for (const name of seen) fleets.set(name, (fleets.get(name) ?? 0) + 1);
    }),
    { numRuns },
  );
  expect(
    situations.filter((name) => fleets.get(name)! < numRuns / 50),
    'too few fleets meet these',
  ).toEqual([]);
});

test("the manual's example starts its tasks as printed", () => {
  const fleet = new LimitedFleet();
  fleet.join('a', { slots: 2 });
  fleet.join('b', { slots: 3, capabilities: ['gpu'] });
  fleet.limit('tenant:*', { running: 2 });
  const ids = [
    ...fleet.add({ group: 'tenant:acme' }, 3),
    ...fleet.add({ group: 'tenant:bolt', requiredCapabilities: ['gpu'] }),
    ...fleet.submitAll([{ priority: 9, requiredCapabilities: ['eu'] }, { priority: 9 }, { priority: 1 }]),
  ];
  fleet.place();
  const starts = fleet.events('task.assigned').map(({ id, agent }) => `${ids.indexOf(id) + 1} ${agent}`);
  expect(starts).toEqual(['6 a', '1 b', '4 b', '2 a', '7 b']);
});
