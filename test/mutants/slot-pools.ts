/** The slots of an agent that was given none. */
import { of, type Mutant } from './mutant.ts';

const tests = 'simulation/placement/default-slots';

export const slotPools: readonly Mutant[] = [
  {
    rule: 'slots',
    breaks: 'a workflow takes the slot of plain tasks',
    file: 'src/domain/types/default-pools.ts',
    find: "workflow: 'workflows'",
    replace: "workflow: 'tasks'",
    tests: of(tests, 'finishes a backlog of workflows whose steps wait for an actor and a plain task'),
  },
  {
    rule: 'slots',
    breaks: 'plain tasks run ten at a time',
    file: 'src/domain/base/slots.ts',
    find: "pool === 'tasks' ? slots : POOL_SLOTS",
    replace: 'POOL_SLOTS',
    tests: of(tests, 'runs one plain task, ten workflows and ten actors at once, also after a fail-over'),
  },
  {
    rule: 'slots',
    breaks: 'a promise waits for the slot of plain tasks',
    file: 'src/domain/types/default-pools.ts',
    find: "if (kind === 'machine')",
    replace: 'if (false)',
    tests: of(tests, 'runs a machine, its promise and a failure hook beside a long plain task'),
  },
  {
    rule: 'slots',
    breaks: 'a hung handler that returns leaves its slot in use',
    file: 'src/domain/fleet/apply.ts',
    find: 'countLingering(state, member, key, -1);',
    replace: '',
    tests: of(tests, 'counts a hung handler in its own pool until it returns'),
  },
  {
    rule: 'slots',
    breaks: 'slots that an update gives are only for plain tasks',
    file: 'src/runtime/node.ts',
    find: 'changes.slots === undefined ? this.#profile : unpooled',
    replace: 'this.#profile',
    tests: of(tests, 'keeps its pools through an update, unless that gives it slots'),
  },
  {
    rule: 'slots',
    breaks: 'attempts that began before the format was raised count in no pool',
    file: 'src/domain/members/apply-member.ts',
    find: 'if (member !== undefined) recountPools(state, member);',
    replace: '',
    tests: of(tests, 'has one slot until the format is raised'),
  },
];
