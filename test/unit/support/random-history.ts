/** Random fleet histories for fast-check: the steps, and how each is applied when it is applicable. */
import * as fc from 'fast-check';
import { FORMAT_FLOOR, FORMAT_LATEST } from '../../../src/domain/base/format-table.ts';
import {
  decideDeath,
  decideDrain,
  decideJoin,
  decideLeave,
  decideRemove,
  decideResume,
} from '../../../src/domain/members/decide-members.ts';
import { decideBallot, decidePropose } from '../../../src/domain/votes/decide-proposals.ts';
import { decideRetry } from '../../../src/domain/tasks/decide-retry.ts';
import { decideCancel, decideSubmit } from '../../../src/domain/tasks/decide-tasks.ts';
import { decideReport } from '../../../src/domain/reports/decide-reports.ts';
import { decidePlacement } from '../../../src/domain/placement/decide-placement.ts';
import { decideTimer } from '../../../src/domain/fleet/decide-time.ts';
import type { DecisionContext } from '../../../src/domain/base/decision.ts';
import type { LedgerEvent } from '../../../src/domain/base/events.ts';
import type { AgentId, TaskId } from '../../../src/domain/base/ids.ts';
import { isPresent, type Member } from '../../../src/domain/base/state.ts';
import { Placement } from '../../../src/domain/placement/placement.ts';
import type { PlacementOptions } from '../../../src/domain/placement/placement-options.ts';
import { Timers } from '../../../src/domain/fleet/timers.ts';
import type { Harness } from './harness.ts';
import { agent, goneHolder, life, profileOf, proposalOf, taskOf } from './harness.ts';

const names = ['a', 'b', 'c', 'd', 'e', 'f'] as const;
const who = fc.constantFrom(...names);
const skills = fc.constantFrom<readonly string[]>([], ['x'], ['x', 'y'], ['x', 'y', 'z']);
const needs = fc.constantFrom<readonly string[]>([], [], [], ['x'], ['y'], ['x', 'y']);

const join = fc.record({
  kind: fc.constant('join' as const),
  who,
  isNewLife: fc.boolean(),
  capabilities: skills,
  handles: fc.constantFrom<readonly string[]>(['*'], ['*'], ['scan'], ['clean'], ['clean', 'scan'], []),
  slots: fc.integer({ min: 1, max: 4 }),
  priority: fc.integer({ min: -1, max: 3 }),
});

const submit = fc.record({
  kind: fc.constant('submit' as const),
  /** A small range produces repeats, some with a different body. */
  request: fc.nat(60),
  times: fc.integer({ min: 1, max: 4 }),
  type: fc.constantFrom('scan', 'clean', 'other'),
  requiredCapabilities: needs,
  priority: fc.integer({ min: 1, max: 3 }),
  maxRetries: fc.constantFrom(null, 0, 1),
  runTimeoutMs: fc.constantFrom(null, 10),
  delayMs: fc.constantFrom(null, null, 50),
  idempotencyKey: fc.constantFrom(null, null, null, 'k1', 'k2'),
  isGated: fc.constantFrom(false, false, true),
});

const propose = fc.record({
  kind: fc.constant('propose' as const),
  request: fc.nat(60),
  weighting: fc.constantFrom('equal' as const, 'health' as const, 'priority' as const),
  quorum: fc.constantFrom(null, 0.1, 1),
  voters: fc.subarray(['a', 'bob', 'eve']),
  /** One of the people has the same name as an agent. */
  people: fc.constantFrom(null, null, ['a', 'ann'], ['ann', 'a', 'cyd']),
  approvals: fc.integer({ min: 1, max: 2 }),
  hasFleet: fc.boolean(),
});

const ballot = fc.record({
  kind: fc.constant('ballot' as const),
  voter: fc.constantFrom(...names, 'bob', 'eve', 'ann', 'cyd'),
  by: fc.constantFrom('agent' as const, 'person' as const, 'client' as const),
  nth: fc.nat(9),
  decision: fc.constantFrom('approve' as const, 'reject' as const, 'abstain' as const),
});

const time = fc.record({
  kind: fc.constant('time' as const),
  ms: fc.constantFrom(1, 60, 60, 60, 40_000, 700_000),
});
const soft = fc.record({
  kind: fc.constantFrom('load' as const, 'suspect' as const),
  who,
  amount: fc.constantFrom(0, 0.25, 0.5, 0.8, 1),
});

const other = fc.record({
  kind: fc.constantFrom(
    ...([
      'drain',
      'resume',
      'leave',
      'die',
      'crash',
      'crash',
      'crash',
      'remove',
      'lead',
      'cancel',
      'retry',
      'retry',
      'release',
      'raise',
      'raise',
      'stall',
    ] as const),
    ...([
      'start',
      'start',
      'complete',
      'fail',
      'giveUp',
      'return',
      'repeat',
      'place',
      'place',
      'place',
    ] as const),
  ),
  who,
  nth: fc.nat(30),
});

export type Step = ReturnType<typeof stepOf> extends fc.Arbitrary<infer T> ? T : never;
const stepOf = () =>
  fc.oneof(
    { weight: 3, arbitrary: join },
    { weight: 3, arbitrary: submit },
    { weight: 8, arbitrary: other },
    { weight: 1, arbitrary: propose },
    { weight: 4, arbitrary: ballot },
    { weight: 2, arbitrary: time },
    { weight: 1, arbitrary: soft },
  );

/** The task options of the opening, without the count. */
const submitted = {
  kind: 'submit' as const,
  type: 'scan' as const,
  requiredCapabilities: [],
  maxRetries: 1 as const,
  runTimeoutMs: 10 as const,
  delayMs: null,
  idempotencyKey: null,
  isGated: false,
};

/** Initial agents and tasks, so that random steps have something to act on. */
const opening: readonly Step[] = ['a', 'b', 'c'].flatMap((who, request) => [
  {
    kind: 'join' as const,
    who: who as (typeof names)[number],
    isNewLife: false,
    capabilities: [['x'], ['x', 'y'], []][request] ?? [],
    handles: ['*'],
    slots: 3,
    priority: 1,
  },
  { ...submitted, request: 100 + request, times: 3, priority: 2 },
]);

/** Random steps after a fixed opening. */
export const histories = (most: number): fc.Arbitrary<Step[]> =>
  fc.array(stepOf(), { maxLength: most, size: 'max' }).map((steps) => [...opening, ...steps]);

/** A history that raises the format begins in the previous one, and every other history in the latest. */
export function firstFormatOf(steps: readonly Step[]): number {
  const raise = steps.find(({ kind }) => kind === 'raise');
  return raise === undefined ? FORMAT_LATEST : FORMAT_FLOOR;
}

/** Every running task is lost twice beside others, so it must run alone, while other tasks have a higher priority. */
const twoCrashes: readonly Step[] = [
  ...[1, 2].flatMap((nth) => [
    ...[1, 2, 3].map((): Step => ({ kind: 'place', who: 'a', nth })),
    ...(['a', 'b', 'c'] as const).map((who): Step => ({ kind: 'crash', who, nth })),
  ]),
  { ...submitted, request: 103, times: 6, priority: 3, runTimeoutMs: null },
];

/** Steps that affect an agent while it is being emptied or runs a task alone. */
const afterCrashes = () =>
  fc.oneof(
    {
      weight: 12,
      arbitrary: fc.record({
        kind: fc.constantFrom('place', 'place', 'start', 'complete', 'drain', 'resume', 'crash'),
        who,
        nth: fc.nat(30),
      }),
    },
    { weight: 1, arbitrary: join },
    { weight: 1, arbitrary: submit },
    { weight: 2, arbitrary: time },
    { weight: 1, arbitrary: soft },
  );

/** Histories that start after agents crashed with running tasks. */
export const historiesAfterCrashes = (most: number): fc.Arbitrary<Step[]> =>
  fc
    .array(afterCrashes(), { maxLength: most, size: 'max' })
    .map((steps) => [...opening, ...twoCrashes, ...steps]);

/** The state that only a leader has: reported load and suspicion. */
export class SoftState {
  readonly #loads = new Map<AgentId, number>();
  readonly #suspects = new Set<AgentId>();

  readonly loadOf = (id: AgentId): number => this.#loads.get(id) ?? 0;
  readonly isEligible = (id: AgentId): boolean => !this.#suspects.has(id);

  change(id: AgentId, how: { kind: 'load' | 'suspect'; amount: number }): void {
    if (how.kind === 'load') this.#loads.set(id, how.amount);
    else if (!this.#suspects.delete(id)) this.#suspects.add(id);
  }
}

/** Places up to five tasks, as a new leader would. */
export function placeSome(fleet: Harness, soft: PlacementOptions, capacity = 5): void {
  const placement = new Placement(fleet.state, soft);
  const emit = (event: LedgerEvent): void => {
    fleet.emit(event);
    placement.observe(event);
  };
  const context = Object.create(fleet, { emit: { value: emit } }) as DecisionContext;
  decidePlacement(context, placement, () => capacity);
}

/** Applies the step if it is applicable. The caller handles `place`. */
export function act(fleet: Harness, step: Exclude<Step, { kind: 'place' }>, soft: SoftState): void {
  switch (step.kind) {
    case 'join':
      joinAs(fleet, step);
      break;
    case 'submit': {
      const { request, times, isGated, ...given } = step;
      const digest = JSON.stringify(given);
      const people = request % 2 === 0 ? { names: ['a'], approvals: 1 } : null;
      const votes = { quorum: 0.1, voters: ['bob'], people };
      const approval = isGated ? proposalOf({ timeoutMs: 5_000, ...votes }) : null;
      const task = taskOf({ ...given, digest: `${digest}${isGated}`, approval });
      const tasks = Array.from({ length: times }, (_, i) =>
        i === 0 ? task : { ...task, idempotencyKey: null },
      );
      decideSubmit(fleet, { key: `r${request}`, digest: `${digest}${times}`, tasks });
      break;
    }
    case 'propose': {
      const { weighting, quorum, request, approvals } = step;
      const hasFleet = step.people === null || step.hasFleet;
      const voters = hasFleet ? step.voters : [];
      const people = step.people === null ? null : { names: step.people, approvals };
      const body = proposalOf({ weighting, quorum, voters, people, hasFleet, timeoutMs: 1_000 });
      decidePropose(fleet, body, { key: `r${request}`, digest: JSON.stringify(body) });
      break;
    }
    case 'ballot': {
      const all = [...fleet.state.proposals.keys()];
      const proposal = all[all.length - 1 - (step.nth % Math.max(1, all.length))];
      const { voter, by, decision } = step;
      if (proposal !== undefined) decideBallot(fleet, { proposal, voter, by, decision, reason: null });
      break;
    }
    case 'time':
      pass(fleet, step.ms);
      break;
    case 'load':
    case 'suspect':
      soft.change(agent(step.who), step);
      break;
    case 'lead':
      fleet.lead(`leader-${step.nth % 2}`);
      break;
    case 'raise':
      if (fleet.state.format < FORMAT_LATEST)
        fleet.emit({ type: 'format.raised', format: fleet.state.format + 1 });
      break;
    default:
      actOn(fleet, step);
  }
}

function joinAs(fleet: Harness, step: Extract<Step, { kind: 'join' }>): void {
  const { capabilities, handles, slots, priority, isNewLife } = step;
  const id = agent(step.who);
  const before = fleet.state.members.get(id)?.incarnation;
  const incarnation = before === undefined || isNewLife ? life(`${id}-${fleet.entries.length}`) : before;
  const profile = profileOf({ capabilities, handles, slots, priority });
  decideJoin(fleet, { id, incarnation, profile }, before === undefined ? null : goneHolder(fleet, id));
}

/** Advances ledger time, and decides every timer that becomes due. */
function pass(fleet: Harness, ms: number): void {
  fleet.wait(ms);
  const timers = new Timers(fleet.state, fleet.settings);
  for (let timer = timers.takeDue(fleet.at); timer !== null; timer = timers.takeDue(fleet.at)) {
    decideTimer(fleet, timer);
  }
}

function actOn(fleet: Harness, step: { kind: string; who: string; nth: number }): void {
  const member = fleet.state.members.get(agent(step.who));
  const tasks = [...fleet.state.tasks.keys()];
  const any = tasks[step.nth % Math.max(1, tasks.length)];
  if (step.kind === 'cancel' && any !== undefined) decideCancel(fleet, any);
  if (step.kind === 'retry' && any !== undefined) decideRetry(fleet, any);
  if (step.kind === 'repeat' && any !== undefined) repeat(fleet, any, step.nth);
  if (member !== undefined) actOnMember(fleet, member, step);
}

/** An agent repeats its report of the first attempt, or sends it late. */
function repeat(fleet: Harness, id: TaskId, nth: number): void {
  if (!fleet.task(id).attempts.some((each) => each.attempt === 1)) return;
  const error = { message: 'late' };
  const bodies = [
    { kind: 'started' },
    { kind: 'completed', result: 1 },
    { kind: 'failed', error, isFinal: false },
  ] as const;
  fleet.report(id, bodies[nth % 3] ?? bodies[0], 1);
}

/** The agent dies with its running tasks, and restarts at once. */
function crash(fleet: Harness, member: Member): void {
  if (!isPresent(member)) return;
  for (const id of member.held) if (fleet.task(id).status === 'assigned') fleet.started(id);
  decideDeath(fleet, member, 'is not connected');
  const incarnation = life(`${member.id}-${fleet.events().length}-again`);
  decideJoin(fleet, { id: member.id, incarnation, profile: member.profile });
}

/** The agent is declared dead, and rejoins as the same process. */
function stall(fleet: Harness, member: Member): void {
  if (!isPresent(member)) return;
  fleet.wait(1);
  decideDeath(fleet, member, 'fell silent');
  decideJoin(fleet, member);
}

function actOnMember(fleet: Harness, member: Member, step: { kind: string; nth: number }): void {
  const held = [...member.held];
  const mine = held[step.nth % Math.max(1, held.length)];
  switch (step.kind) {
    case 'drain':
      decideDrain(fleet, member.id);
      break;
    case 'resume':
      decideResume(fleet, member.id);
      break;
    case 'leave':
      decideLeave(fleet, member);
      break;
    case 'die':
      if (isPresent(member)) decideDeath(fleet, member, 'fell silent');
      break;
    case 'crash':
      crash(fleet, member);
      break;
    case 'stall':
      stall(fleet, member);
      break;
    case 'remove':
      decideRemove(fleet, member.id);
      break;
    case 'start':
      if (mine !== undefined) fleet.started(mine);
      break;
    case 'complete':
      if (mine !== undefined) fleet.completed(mine, { of: mine });
      break;
    case 'fail':
      if (mine !== undefined) fleet.failed(mine);
      break;
    case 'giveUp':
      if (mine !== undefined) fleet.failed(mine, true);
      break;
    case 'return':
      if (mine !== undefined) fleet.report(mine, { kind: 'returned' });
      break;
    case 'release':
      for (const key of [...member.lingering]) {
        const [id, attempt] = key.split('/') as [TaskId, string];
        const report = { id, attempt: Number(attempt), kind: 'completed', result: null } as const;
        decideReport(fleet, { agent: member.id, incarnation: member.incarnation }, report);
      }
      break;
    default:
      break;
  }
}
