/** Payloads and messages that their schemas refuse. */
import { of, type Mutant } from './mutant.ts';

export const invalidInput: readonly Mutant[] = [
  {
    rule: 'invalid messages',
    breaks: 'a schema that throws refuses the message',
    file: 'src/sdk/steps/kinds/invalid-messages.ts',
    find: 'const isInvalid = isMismatch(error);',
    replace: 'const isInvalid = true as boolean;',
    tests: of('workflows/invalid-messages'),
  },
  {
    rule: 'invalid messages',
    breaks: 'a flood is kept whole',
    file: 'src/domain/tasks/refused-messages.ts',
    find: 'if (excess.length > 0)',
    replace: 'if (excess.length < 0)',
    tests: of('workflows/invalid-messages'),
  },
  {
    rule: 'invalid messages',
    breaks: 'a retry delivers to a task that has ended',
    file: 'src/domain/tasks/refused-messages.ts',
    find: 'lacksItsName(state, recipient) : isEnded(recipient)',
    replace: 'lacksItsName(state, recipient) : false',
    tests: of('workflows/invalid-messages'),
  },
  {
    rule: 'invalid payloads',
    breaks: 'a successor frees the name of its chain',
    file: 'src/domain/reports/refused-payloads.ts',
    find: '(durable?.predecessor ?? generation)',
    replace: 'generation',
    tests: of('workflows/invalid-payloads'),
  },
  {
    rule: 'invalid payloads',
    breaks: 'once forgets an earlier run of the name',
    file: 'src/domain/workflows/names.ts',
    find: ' && nameRecordOf(state, task.spec)?.wasUsed !== true',
    replace: '',
    tests: of('workflows/invalid-payloads'),
  },
  {
    rule: 'invalid payloads',
    breaks: 'a retried task leaves its name free',
    file: 'src/domain/fleet/apply-task.ts',
    find: 'if (task.hasFreedName === true) delete task.hasFreedName;',
    replace: '',
    tests: of('workflows/invalid-payloads'),
  },
];
