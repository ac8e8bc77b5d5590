/** Random histories of a fleet whose agents and tasks differ in everything that the reference scheduler knows. */
import * as fc from 'fast-check';
import type { AgentId } from '../../../src/domain/base/ids.ts';
import { isPresent, partsOfKey, type Member, type Task } from '../../../src/domain/base/state.ts';
import { decidePause, decideUnpause } from '../../../src/domain/fleet/decide-pauses.ts';
import { decideTimer } from '../../../src/domain/fleet/decide-time.ts';
import { Timers } from '../../../src/domain/fleet/timers.ts';
import {
  decideDeath,
  decideDrain,
  decideResume,
  decideRetire,
} from '../../../src/domain/members/decide-members.ts';
import type { PlacementOptions } from '../../../src/domain/placement/placement-options.ts';
import { noChanges } from '../../../src/domain/reports/changes.ts';
import { decideCancel } from '../../../src/domain/tasks/decide-tasks.ts';
import { waitingAloneOn } from '../../../src/domain/tasks/running-alone.ts';
import type { AnnouncedVersions } from '../../../src/domain/versions/versions.ts';
import { given } from '../../../src/domain/base/fields.ts';
import { agent } from './harness.ts';
import { LimitedFleet } from './limited-fleet.ts';

const names = ['a', 'b', 'c', 'd'];
const who = fc.constantFrom(...names);
const kind = <const K extends string>(...kinds: K[]) => fc.constantFrom(...kinds);
/** Mostly `usual`. */
const rarely = <T, U>(usual: T, ...others: U[]) =>
  fc.oneof(
    { weight: 3, arbitrary: fc.constant(usual) },
    { weight: 1, arbitrary: fc.constantFrom(...others) },
  );

const heartbeat = fc.record({
  features: rarely(['daemons', 'durable'], [], ['daemons'], ['durable']),
  versions: fc.constantFrom<AnnouncedVersions>(
    [],
    'none',
    [{ type: 'scan', version: 2 }],
    [{ type: 'scan', version: 1, higher: [2] }],
    [{ type: 'scan', version: 3 }],
  ),
  maxPayload: rarely(Infinity, 16_384),
  load: rarely(0, 0.5, 1),
});

const capabilities = fc.constantFrom<string[]>([], ['gpu']);
const withSlots = fc.record({
  slots: fc.constantFrom(1, 2, 3, 4),
  capabilities,
  handles: rarely(['*'], ['scan'], ['clean']),
  types: fc.oneof(
    { weight: 6, arbitrary: fc.constant(undefined) },
    {
      weight: 1,
      arbitrary: fc
        .constantFrom('v1', 'v2-approval', 'v2-computed')
        .map((digest) => [{ type: 'scan', digest }]),
    },
  ),
});
/** Agents differ in the kinds of their types, as they may during a deployment. */
const withoutSlots = fc.record({
  capabilities,
  handles: fc.constant(['clean', 'scan']),
  pools: fc.constantFrom(
    { workflows: ['clean'], actors: [] },
    { workflows: [], actors: ['clean'] },
    { workflows: ['scan'], actors: [] },
    { workflows: ['scan'], actors: ['clean'] },
  ),
});

const start = fc.record({
  profile: fc.oneof({ weight: 4, arbitrary: withSlots }, { weight: 1, arbitrary: withoutSlots }),
  /** Null until a later step brings the first heartbeat. */
  heartbeat: fc.option(heartbeat, { freq: 6 }),
});

const payloads = { plain: null, reserved: { constructor: 1 }, long: 'x'.repeat(20_000) };
const submit = fc.record({
  kind: kind('submit'),
  times: fc.constantFrom(1, 2, 3),
  type: rarely('scan', 'clean'),
  requiredCapabilities: rarely([], ['gpu']),
  priority: rarely(5, 1, 9),
  payload: rarely('plain' as const, 'reserved' as const, 'long' as const),
  options: fc.record({
    group: fc.constantFrom(undefined, undefined, 't:a', 't:b', 'u:a'),
    cost: rarely(undefined, 2, 3),
    minVersion: rarely(undefined, 2),
    agent: fc.constantFrom(...Array<undefined>(12), 'a', 'b'),
    daemon: rarely(undefined, true),
  }),
});

const scope = fc.constantFrom('*', 'type:scan', 'capability:gpu', 't:a', 't:*');
const limit = fc.constantFrom(
  null,
  { running: 1 },
  { running: 3 },
  { starts: 3, perMs: 1_000 },
  { starts: 4, perMs: 1_000, running: 4 },
);
const ofTask = kind('complete', 'complete', 'complete', 'fail', 'suspend', 'hang', 'release', 'cancel');
const ofAgent = kind('drain', 'retire', 'retire', 'resume', 'resume', 'suspect', 'die', 'crash', 'crash');

const step = fc.oneof(
  { weight: 6, arbitrary: submit },
  { weight: 8, arbitrary: fc.record({ kind: kind('place'), capacity: rarely(Infinity, 1, 2) }) },
  { weight: 8, arbitrary: fc.record({ kind: ofTask, nth: fc.nat(20) }) },
  { weight: 4, arbitrary: fc.record({ kind: ofAgent, who }) },
  { weight: 1, arbitrary: fc.record({ kind: kind('restart'), who, start }) },
  { weight: 1, arbitrary: fc.record({ kind: kind('heartbeat'), who, heartbeat }) },
  { weight: 3, arbitrary: fc.record({ kind: kind('wait'), ms: fc.constantFrom(1, 400, 1_000, 31_000) }) },
  { weight: 1, arbitrary: fc.record({ kind: kind('limit'), scope, limit }) },
  { weight: 1, arbitrary: fc.record({ kind: kind('pause', 'unpause', 'unpause', 'failOver'), scope }) },
);

type ValueOf<A> = A extends fc.Arbitrary<infer T> ? T : never;
type Start = ValueOf<typeof start>;
export type MixedStep = ValueOf<typeof step>;

const place: MixedStep = { kind: 'place', capacity: Infinity };
const toAll = (what: ValueOf<typeof ofAgent>, ids = names): MixedStep[] =>
  ids.map((id) => ({ kind: what, who: id }));

/** Steps that lead to a situation which chance alone would rarely reach. */
const episode = fc
  .record({
    what: kind('crashes', 'rebalance', 'rollback', 'hangs', 'stall', 'stall', 'debounce'),
    who,
    tasks: submit,
    heartbeat,
  })
  .map(({ what, who: id, tasks, heartbeat: beat }): MixedStep[] => {
    const submitWith = (options: Partial<typeof tasks.options>): typeof tasks => ({
      ...tasks,
      times: 3,
      options: { ...tasks.options, ...options },
    });
    const wait: MixedStep = { kind: 'wait', ms: 31_000 };
    if (what === 'crashes')
      return [submitWith({ daemon: undefined }), place, ...toAll('crash'), place, ...toAll('crash'), place];
    const repeat = (times: number, ...steps: MixedStep[]) =>
      Array.from({ length: times }, () => steps).flat();
    const second: MixedStep = { kind: 'wait', ms: 1_000 };
    if (what === 'stall') {
      const backlog = submitWith({ daemon: undefined, agent: undefined });
      return [
        backlog,
        backlog,
        backlog,
        backlog,
        place,
        ...repeat(20, { kind: 'suspend', nth: tasks.times }, second, place),
      ];
    }
    if (what === 'debounce') {
      const { group } = tasks.options;
      const edit: MixedStep = {
        ...tasks,
        times: 1,
        options: { group, name: 'document', replaces: true, maxDelayMs: 1_500 },
      };
      const backlog = submitWith({ daemon: undefined });
      return [
        backlog,
        backlog,
        backlog,
        ...repeat(5, edit, backlog, place, { kind: 'complete', nth: 0 }, second),
      ];
    }
    const others = names.filter((each) => each !== id);
    const onlyThere = (...steps: MixedStep[]) => [
      ...toAll('drain', others),
      ...steps,
      place,
      ...toAll('resume', others),
    ];
    if (what === 'rebalance') {
      const daemons = { ...submitWith({ daemon: true }), priority: 9 };
      // A backlog competes for the slot that the move keeps.
      const rivals = submitWith({ daemon: undefined, agent: undefined });
      return [...toAll('crash'), ...onlyThere(daemons), wait, submitWith({}), rivals, rivals, rivals, place];
    }
    const versions = [{ type: 'scan', version: 4 }];
    const deploy: MixedStep = { kind: 'heartbeat', who: id, heartbeat: { ...beat, versions } };
    if (what === 'hangs') {
      const hangs = Array.from({ length: 6 }, (): MixedStep => ({ kind: 'hang', nth: 0 }));
      return [...onlyThere(deploy, submitWith({ daemon: undefined })), ...hangs, wait, place];
    }
    return [...onlyThere(deploy, tasks), ...toAll('retire', [id]), { kind: 'fail', nth: 0 }, wait, place];
  });

/** The agents that the fleet begins with, what then happens, and its settings. */
export const mixedHistories = fc.tuple(
  fc.array(start, { minLength: names.length, maxLength: names.length }),
  fc
    .array(fc.oneof({ weight: 15, arbitrary: step }, { weight: 1, arbitrary: episode }), {
      maxLength: 60,
      size: 'max',
    })
    .map((steps) => steps.flat()),
  fc.record({ groupsShareSlots: fc.boolean() }),
);

/** What a leader knows beyond the state. */
class Roster implements PlacementOptions {
  groupsShareSlots = false;
  readonly heartbeats = new Map<AgentId, Start['heartbeat']>();
  readonly suspects = new Set<AgentId>();
  readonly loadOf = (id: AgentId) => this.heartbeats.get(id)?.load ?? 0;
  readonly isEligible = (id: AgentId) => !this.suspects.has(id);
  readonly featuresOf = ({ id }: Member) => this.heartbeats.get(id)?.features ?? null;
  readonly versionsOf = ({ id }: Pick<Member, 'id'>) => this.heartbeats.get(id)?.versions ?? null;
  readonly maxPayloadOf = ({ id }: Member) => this.heartbeats.get(id)?.maxPayload ?? null;
}

export class MixedFleet extends LimitedFleet {
  readonly roster: Roster;
  readonly featuresOf: Roster['featuresOf'];
  readonly versionsOf: Roster['versionsOf'];
  readonly maxPayloadOf: Roster['maxPayloadOf'];
  #processes = 0;

  constructor(agents: readonly Start[], settings = {}) {
    const roster = Object.assign(new Roster(), settings);
    super(roster);
    this.roster = roster;
    ({ featuresOf: this.featuresOf, versionsOf: this.versionsOf, maxPayloadOf: this.maxPayloadOf } = roster);
    for (const [i, each] of agents.entries()) this.#restart(agent(names[i]), each);
  }

  /** Applies the step if it is applicable. The caller handles `place` and `failOver`. */
  act(action: MixedStep): void {
    if (action.kind === 'submit') this.#submit(action);
    else if (action.kind === 'wait') this.#pass(action.ms);
    else if (action.kind === 'limit') this.limit(action.scope, action.limit);
    else if (action.kind === 'pause') decidePause(this, action.scope);
    else if (action.kind === 'unpause') decideUnpause(this, [...this.state.pauses.keys()][0] ?? '*');
    else if ('nth' in action) this.#actOnTask(action.kind, action.nth);
    else if ('who' in action) this.#actOnAgent(this.member(action.who), action);
  }

  #submit({ kind: _, times, payload, options, ...task }: ValueOf<typeof submit>): void {
    const runTimeoutMs = options.daemon ? null : 3_600_000;
    const request = { ...task, payload: payloads[payload], options: given(options), runTimeoutMs };
    this.submitAll(Array.from({ length: times }, () => request));
  }

  /** Handlers start, and timers fire. */
  #pass(ms: number): void {
    for (const member of this.state.members.values()) this.#startHandlers(member);
    this.wait(ms);
    const timers = new Timers(this.state, this.settings);
    for (let timer = timers.takeDue(this.at); timer !== null; timer = timers.takeDue(this.at))
      if (timer.kind !== 'member.forget') decideTimer(this, timer);
  }

  #actOnTask(what: ValueOf<typeof ofTask>, nth: number): void {
    const pick = <T>(all: readonly T[]): T | undefined => all[nth % all.length];
    const members = [...this.state.members.values()];
    if (what === 'release') {
      // A report is made from the record of its attempt, and a daemon keeps only its latest.
      const isRecorded = (key: string) =>
        this.task(partsOfKey(key).id).attempts.some(({ attempt }) => attempt === partsOfKey(key).attempt);
      const key = pick(members.flatMap(({ lingering }) => [...lingering]).filter(isRecorded));
      if (key !== undefined) this.report(partsOfKey(key).id, { kind: 'returned' }, partsOfKey(key).attempt);
      return;
    }
    for (const member of members) this.#startHandlers(member);
    const statuses = what === 'cancel' ? ['pending', 'running'] : ['running', 'cancelling'];
    const task = pick([...this.state.tasks.values()].filter(({ status }) => statuses.includes(status)));
    if (task !== undefined) this.#end(task, what);
  }

  #end({ spec: { id }, attempt, daemon }: Task, how: ValueOf<typeof ofTask>): void {
    if (how === 'cancel') decideCancel(this, id);
    else if (how === 'hang') decideTimer(this, { kind: 'task.timeout', at: this.at, id, attempt });
    else if (how === 'fail' || (how === 'suspend' && daemon !== undefined)) this.failed(id);
    else if (how === 'complete') this.completed(id);
    else this.report(id, { kind: 'suspended', wake: { at: this.at + 1 }, changes: noChanges });
  }

  #actOnAgent(member: Member, action: MixedStep): void {
    const { id, profile } = member;
    const { heartbeats, suspects } = this.roster;
    if (action.kind === 'drain') decideDrain(this, id);
    else if (action.kind === 'retire') decideRetire(this, id);
    else if (action.kind === 'resume') decideResume(this, id);
    else if (action.kind === 'die') this.#kill(member);
    else if (action.kind === 'restart') this.#restart(id, action.start);
    else if (action.kind === 'crash') this.#restart(id, { profile, heartbeat: heartbeats.get(id) ?? null });
    else if (action.kind === 'heartbeat') heartbeats.set(id, action.heartbeat);
    else if (!suspects.delete(id)) suspects.add(id);
    // A leader learns of the other changes from their events.
    if (action.kind === 'heartbeat' || action.kind === 'suspect') this.placement.touch(id);
  }

  #restart(
    id: AgentId,
    { profile, heartbeat: first }: { profile: object; heartbeat: Start['heartbeat'] },
  ): void {
    const before = this.state.members.get(id);
    if (before !== undefined) this.#kill(before);
    this.roster.heartbeats.set(id, first);
    this.roster.suspects.delete(id);
    this.join(id, given(profile), `${id}-${(this.#processes += 1)}`);
  }

  #kill(member: Member): void {
    this.#startHandlers(member);
    if (isPresent(member)) decideDeath(this, member, 'is not connected');
  }

  /** A task that must run alone is not sent before its agent has emptied. */
  #startHandlers(member: Member): void {
    const waiting = waitingAloneOn(this.state, member);
    for (const id of member.held)
      if (this.task(id).status === 'assigned' && this.task(id) !== waiting) this.started(id);
  }
}
