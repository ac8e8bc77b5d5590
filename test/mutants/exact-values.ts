/** Mutants of `values: 'exact'`, and of results that are stored in part. */
import { of, type Mutant } from './mutant.ts';

export const exactValues: readonly Mutant[] = [
  {
    rule: 'exact values',
    breaks: 'a begun task gets the values of its new code',
    file: 'src/sdk/steps/journal/value-mode.ts',
    find: '!hasBegun(attempt, new Set(outside))',
    replace: 'outside !== null',
    tests: of('workflows/exact-values'),
  },
  {
    rule: 'exact values',
    breaks: 'a handler follows the records of another language',
    file: 'src/sdk/steps/journal/value-mode.ts',
    find: 'saved.get(LANGUAGE_RECORD)',
    replace: "saved.get('')",
    tests: of('workflows/exact-values', 'a task diverges on the records of another language'),
  },
  {
    rule: 'exact values',
    breaks: 'an agent that ignores marks gets a task that has them',
    file: 'src/domain/placement/eligibility/requirement.ts',
    find: "features.push('exactValues')",
    replace: 'void 0',
    tests: of(
      'workflows/exact-values',
      'on an agent without the feature, for a task that was submitted by the type',
    ),
  },
  {
    rule: 'exact values',
    breaks: 'the key of a large value covers its marks',
    file: 'src/runtime/leader/requests/uploaded-texts.ts',
    find: 'jsonHashes.get(value) ?? value.hash',
    replace: 'value.hash',
    tests: of('workflows/exact-values', 'the key of a large payload or message covers its JSON alone'),
  },
  {
    rule: 'exact values',
    breaks: 'a catch acts on the use of a part that was not stored',
    file: 'src/sdk/steps/kinds/step-result.ts',
    find: 'void journal.attempt.fail(failure, { step: name });',
    replace: 'void [journal, failure];',
    tests: of(
      'workflows/partial-results',
      'a use fails the task, and no catch begins a step: result of step query._types was',
    ),
  },
  {
    rule: 'exact values',
    breaks: 'an agent without the feature gets an actor whose state needs it',
    file: 'src/plain-actors/call-batch.ts',
    find: 'needsExactValues(this.state)',
    replace: 'false',
    tests: of('values/cut-text', 'only with it does an actor need an agent with exactValues'),
  },
  {
    rule: 'exact values',
    breaks: 'an agent without the feature gets an instance whose context needs it',
    file: 'src/machines/driver.ts',
    find: '!needsExactValues(stored)',
    replace: 'true',
    tests: of('values/cut-text', 'only with it does a machine need an agent with exactValues'),
  },
  {
    rule: 'exact values',
    breaks: 'passing an array on reads the fields that were not stored',
    file: 'src/values/array-fields.ts',
    find: 'droppedGetters.add(get);',
    replace: '',
    tests: of(
      'values/array-fields',
      'a workflow can pass such an array on, and is warned once if it reads what is missing',
    ),
  },
  {
    rule: 'type marks',
    breaks: 'a worker without extendedMarks replays a workflow that has acted on them',
    file: 'src/domain/placement/eligibility/requirement.ts',
    find: "features.push('extendedMarks')",
    replace: 'void 0',
    tests: of('values/type-marks', 'only a workflow that has acted on marks needs an agent that reads them'),
  },
  {
    rule: 'type marks',
    breaks: 'an agent that ignores them replays a workflow that has acted on them',
    file: 'src/domain/placement/eligibility/requirement.ts',
    find: "features.push('typeMarks')",
    replace: 'void 0',
    tests: of('values/type-marks', 'only a workflow that has acted on marks needs an agent that reads them'),
  },
];
