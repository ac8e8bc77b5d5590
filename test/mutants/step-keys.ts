/** The rules of the seeds of step keys. */
import { of, type Mutant } from './mutant.ts';

const rule = 'seeds of step keys';
const keys = (name: string) => of('restores/step-keys', name);

export const stepKeys: readonly Mutant[] = [
  {
    rule,
    breaks: "a grandchild's keys follow its parent's id",
    file: 'src/domain/reports/seeded-changes.ts',
    find: '[keySeed ?? spec.id, repairs]',
    replace: '[spec.id, repairs]',
    tests: keys('a payment by %s is repeated under its key'),
  },
  {
    rule,
    breaks: 'a child with another input gets the key of a lost one',
    file: 'src/domain/reports/seeded-changes.ts',
    find: '[run, cause, input]',
    replace: '[run, cause]',
    tests: keys('a child or call with another input is a new payment'),
  },
  {
    rule,
    breaks: 'equal children share their keys',
    file: 'src/domain/reports/seeded-changes.ts',
    find: '[run, cause, input]',
    replace: '[run, input]',
    tests: keys('equal children, starts and calls have keys of their own, in the usual form'),
  },
  {
    rule,
    breaks: 'a repair repeats the keys of a child',
    file: 'src/domain/reports/seeded-changes.ts',
    find: '[generation, durable?.repairs ?? 0]',
    replace: '[0]',
    tests: keys('a child that the repair %o replaces pays again'),
  },
  {
    rule,
    breaks: 'a skipped child and its replacement share their keys',
    file: 'src/sdk/steps/kinds/call.ts',
    find: 'i >= submitted &&',
    replace: 'i >= 0 &&',
    tests: keys('a child that the repair %o replaces pays again'),
  },
  {
    rule,
    breaks: "a later round repeats the keys of a statechart's children",
    file: 'src/domain/workflows/effect-counts.ts',
    find: '[rounds, earlier]',
    replace: '[earlier]',
    tests: keys('a state that is entered again and again pays each time'),
  },
  {
    rule,
    breaks: 'a new call gets the key of a lost one',
    file: 'src/domain/step-keys/seeds.ts',
    find: 'context.seeding.termSalt',
    replace: "'constant'",
    tests: keys("a client's new call to %s does not get the key of a lost one"),
  },
  {
    rule,
    breaks: 'equal reminders share their keys',
    file: 'src/domain/step-keys/seeds.ts',
    find: 'at, dueAt, position]',
    replace: 'at, dueAt]',
    tests: keys('equal reminders pay each'),
  },
  {
    rule,
    breaks: 'two fleets share the keys of a tick',
    file: 'src/domain/step-keys/seeds.ts',
    find: "['tick', genesis,",
    replace: "['tick',",
    tests: keys('two fleets have different keys for the same tick'),
  },
  {
    rule,
    breaks: 'the silent members of a backup take the seeds from repeated work',
    file: 'src/domain/placement/seed-support.ts',
    find: '=== false',
    replace: '!== true',
    tests: keys('a payment by %s is repeated under its key'),
  },
  {
    rule,
    breaks: 'a begun task goes to an agent that ignores its seed',
    file: 'src/domain/placement/pending-task.ts',
    find: "features.push('causalKeys')",
    replace: 'features.push()',
    tests: keys('work that has begun with a seed keeps it, and does not go to that agent'),
  },
  {
    rule,
    breaks: 'a begun call loses its seed',
    file: 'src/domain/step-keys/choice.ts',
    find: 'number = lastAssigned(durable) + 1',
    replace: 'number = 1',
    tests: keys('work that has begun with a seed keeps it, and does not go to that agent'),
  },
];
