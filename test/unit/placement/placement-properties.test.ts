/**
 * The guarantees of placement, as properties of any sequence of submits, completions, drains and changes of slots and
 * capabilities. Each depends only on the choices and the state, not on the index.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decideDrain, decideResume } from '../../../src/domain/members/decide-members.ts';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { Placement, type Placed } from '../../../src/domain/placement/placement.ts';
import { usedSlots, type Member, type Task } from '../../../src/domain/base/state.ts';
import { agent, Harness } from '../support/harness.ts';

const names = ['a', 'b', 'c', 'd'] as const;
const who = fc.constantFrom(...names);
const priority = fc.integer({ min: 1, max: 3 });
const needs = fc.constantFrom<readonly string[]>([], ['x'], ['y'], ['x', 'y']);
const action = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({
      kind: fc.constant('submit' as const),
      type: fc.constantFrom('scan', 'clean'),
      requiredCapabilities: needs,
      priority,
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant('update' as const),
      who,
      slots: fc.integer({ min: 1, max: 4 }),
      capabilities: needs,
      handles: fc.constantFrom<readonly string[]>(['*'], ['scan'], ['clean', 'scan']),
    }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constantFrom('drain' as const, 'resume' as const), who }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('complete' as const), who, nth: fc.nat(3) }) },
  {
    weight: 3,
    arbitrary: fc.record({ kind: fc.constant('place' as const), limit: fc.integer({ min: 1, max: 9 }) }),
  },
);
type Action = typeof action extends fc.Arbitrary<infer T> ? T : never;
const sequences = fc.array(action, { maxLength: 60, size: 'max' });

/** A fleet with an index that is kept in step with it, as a leader has. */
class PlacementModel {
  readonly fleet = new Harness();
  /** Before each choice is carried out. */
  onChoice: (choice: Placed) => void = () => undefined;
  readonly #placement: Placement;

  constructor(join: (fleet: Harness) => void) {
    join(this.fleet);
    this.#placement = new Placement(this.fleet.state, { loadOf: () => 0, isEligible: () => true });
    const { emit } = this.fleet;
    this.fleet.emit = (event) => {
      emit(event);
      this.#placement.observe(event);
    };
  }

  do(action: Action): void {
    const { fleet } = this;
    switch (action.kind) {
      case 'submit':
        fleet.submit(action);
        break;
      case 'update': {
        const { slots, capabilities, handles } = action;
        fleet.join(action.who, { slots, capabilities, handles });
        break;
      }
      case 'drain':
        decideDrain(fleet, agent(action.who));
        break;
      case 'resume':
        decideResume(fleet, agent(action.who));
        break;
      case 'complete': {
        const held = [...fleet.member(action.who).held];
        const id = held[action.nth % Math.max(1, held.length)];
        if (id !== undefined) fleet.completed(id);
        break;
      }
      case 'place':
        this.place(action.limit);
        break;
    }
  }

  place(limit = Infinity): readonly Placed[] {
    const placed: Placed[] = [];
    this.#placement.place(limit, (choice) => {
      this.onChoice(choice);
      placed.push(choice);
      this.fleet.emit({ type: 'task.assigned', ...choice });
    });
    return placed;
  }

  pending(): Task[] {
    return [...this.fleet.state.tasks.values()].filter(({ status }) => status === 'pending');
  }

  /** Who could take it now. */
  takers({ spec }: Task): Member[] {
    return [...this.fleet.state.members.values()].filter((member) => {
      const { handles, capabilities, slots } = member.profile;
      const isAble =
        (handles.includes('*') || handles.includes(spec.type)) &&
        spec.requiredCapabilities.every((each) => capabilities.includes(each));
      return isAble && member.status === 'alive' && usedSlots(member) < slots;
    });
  }
}

const four = (fleet: Harness): void => {
  for (const id of names) fleet.join(id, { slots: 2, capabilities: id < 'c' ? ['x'] : [] });
};
const requirementOf = ({ spec }: Task): string => `${spec.type} ${spec.requiredCapabilities.join(' ')}`;
const loadOf = (member: Member): number => usedSlots(member) / member.profile.slots;

describe('in any history', () => {
  it('an unplaceable task delays no other, whatever its priority and age', async () => {
    await fc.assert(
      fc.property(sequences, (actions) => {
        const alone = new PlacementModel(withOneThatIsFull);
        const among = new PlacementModel(withOneThatIsFull);
        const told = [alone, among].map((model) => choicesOf(model));
        for (const action of actions) {
          if (action.kind === 'submit') {
            among.fleet.submit({ priority: 10, requiredCapabilities: ['nobody'] });
            among.fleet.submit({ priority: 10, requiredCapabilities: ['rare'] });
          }
          alone.do(action);
          among.do(action);
        }
        for (const model of [alone, among]) model.place();
        expect(told[1]).toEqual(told[0]);
      }),
      { numRuns: 200 },
    );
  });

  it('tasks go by priority and age to the least busy capable agent, until no placeable one is left', async () => {
    const choices = { amongTasks: 0, amongLoads: 0 };
    await fc.assert(
      fc.property(sequences, (actions) => {
        const model = new PlacementModel(four);
        model.onChoice = ({ id, agent: taker }) => {
          const task = model.fleet.task(id);
          const rivals = model.pending().filter((each) => requirementOf(each) === requirementOf(task));
          const isFirst = rivals.every(
            (each) =>
              each.spec.priority < task.spec.priority ||
              (each.spec.priority === task.spec.priority && each.ordinal >= task.ordinal),
          );
          expect(isFirst).toBe(true);
          if (rivals.length > 1) choices.amongTasks += 1;
          const takers = model.takers(task);
          const loads = takers.map(loadOf);
          expect(takers.map((each) => each.id)).toContain(taker);
          expect(loadOf(model.fleet.member(taker))).toBe(Math.min(...loads));
          if (new Set(loads).size > 1) choices.amongLoads += 1;
        };
        for (const action of actions) model.do(action);
        model.place();
        expect(model.pending().filter((task) => model.takers(task).length > 0)).toEqual([]);
      }),
      { numRuns: 200 },
    );
    // A choice among one proves nothing.
    expect(choices.amongTasks).toBeGreaterThan(100);
    expect(choices.amongLoads).toBeGreaterThan(100);
  });
});

describe('agents with equal capabilities', () => {
  const slots = fc.array(fc.integer({ min: 1, max: 6 }), { minLength: 2, maxLength: 6 });

  it('differ by at most one task after placement, relative to their slots', async () => {
    await fc.assert(
      fc.property(slots, fc.nat(30), sequences, (sizes, tasks, actions) => {
        const ids = sizes.map((_, i) => `a${i}`);
        const model = new PlacementModel((fleet) => {
          ids.forEach((id, i) => fleet.join(id, { slots: sizes[i] ?? 1 }));
        });
        // Completions leave some busier than others; whoever is given something since is not.
        for (const action of actions) {
          if (action.kind === 'complete')
            model.do({ ...action, who: (ids[action.nth % ids.length] ?? 'a0') as 'a' });
          if (action.kind === 'submit') model.do({ ...action, requiredCapabilities: [] });
          if (action.kind === 'place') model.do(action);
        }
        model.fleet.submitAll(Array.from({ length: tasks }, () => ({})));
        model.do({ kind: 'place', limit: 1 });
        const given = new Set(model.place().map((choice) => choice.agent));
        const members = [...model.fleet.state.members.values()];
        const free = members.filter((member) => usedSlots(member) < member.profile.slots);
        for (const busy of members.filter(({ id }) => given.has(id)))
          for (const other of free)
            expect((usedSlots(busy) - 1) / busy.profile.slots).toBeLessThanOrEqual(loadOf(other));
      }),
      { numRuns: 200 },
    );
  });

  it('get the same number of tasks, within one, when tasks arrive one at a time', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 6 }),
        fc.nat(40),
        fc.integer({ min: 1, max: 4 }),
        (n, tasks, size) => {
          const model = new PlacementModel((fleet) => {
            for (let i = 0; i < n; i++) fleet.join(`a${i}`, { slots: size });
          });
          const given = new Map<string, number>(Array.from({ length: n }, (_, i) => [`a${i}`, 0]));
          for (let i = 0; i < tasks; i++) {
            model.do({ kind: 'submit', type: 'scan', requiredCapabilities: [], priority: 1 });
            const [choice] = model.place();
            const taker = choice?.agent ?? 'nobody';
            given.set(taker, (given.get(taker) ?? 0) + 1);
            model.do({ kind: 'complete', who: taker as 'a', nth: 0 });
          }
          expect([...given.keys()]).toHaveLength(n);
          expect(Math.max(...given.values()) - Math.min(...given.values())).toBeLessThanOrEqual(1);
        },
      ),
      { numRuns: 100 },
    );
  });
});

/** The only one that has `rare` is at work, for good. */
function withOneThatIsFull(fleet: Harness): void {
  four(fleet);
  fleet.join('full', { capabilities: ['rare'] });
  fleet.running('full');
}

/** Who was given what, as it happens. Tasks are told apart by their age among those that somebody may take. */
function choicesOf(model: PlacementModel): string[] {
  const choices: string[] = [];
  const { tasks } = model.fleet.state;
  const isOrdinary = ({ spec }: Task): boolean =>
    !spec.requiredCapabilities.some((each) => each === 'rare' || each === 'nobody');
  const ageOf = (id: TaskId): number =>
    [...tasks.values()].filter(isOrdinary).findIndex(({ spec }) => spec.id === id);
  model.onChoice = ({ id, agent: taker }) => choices.push(`${ageOf(id)} ${taker}`);
  return choices;
}
