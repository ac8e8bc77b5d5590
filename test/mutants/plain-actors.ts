/** The rules of plain actors, and of requests between tasks. */
import { of, type Mutant } from './mutant.ts';

const rule = 'Each call of a plain actor takes effect once, or not at all';

export const plainActors: readonly Mutant[] = [
  {
    rule,
    breaks: 'a rejected call keeps its changes',
    file: 'src/plain-actors/driver.ts',
    find: 'this.#reject(call, before, outcome.error);',
    replace: 'this.#reject(call, storedStateOf(code, state), outcome.error);',
    tests: of('plain-actors/calls', 'after a throw'),
  },
  {
    rule,
    breaks: 'the steps of two calls have one key',
    file: 'src/plain-actors/driver.ts',
    find: '`${task.id}-${number}`',
    replace: 'task.id',
    tests: of('plain-actors/steps', 'each call has its own steps and keys, and leaves no records'),
  },
  {
    rule,
    breaks: 'a step begins before the earlier calls are stored',
    file: 'src/plain-actors/driver.ts',
    find: '{ call: number, ...batch.take() }',
    replace: '{ call: number }',
    tests: of('plain-actors/steps', 'earlier calls are stored before the first step of a later one'),
  },
  {
    rule,
    breaks: 'a call that has had effects is rejected for its result',
    file: 'src/plain-actors/driver.ts',
    find: 'if (this.#journal !== null || !(error',
    replace: 'if (!(error',
    tests: of('plain-actors/steps', 'and it goes on after a retry with {}'),
  },
  {
    rule,
    breaks: 'calls share an attempt after a crash',
    file: 'src/plain-actors/driver.ts',
    find: ' || call.number <= singlyUpTo',
    replace: '',
    tests: of('plain-actors/calls', 'a call that keeps killing its agent'),
  },
  {
    rule,
    breaks: 'the records of a call outlive it',
    file: 'src/domain/workflows/apply-workflow.ts',
    find: 'if (event.endsCall === true) endCall(state, durable);',
    replace: 'if (event.endsCall === true) delete durable.call;',
    tests: of('plain-actors/steps', 'each call has its own steps and keys, and leaves no records'),
  },
  {
    rule,
    breaks: 'the next actor of a name repeats a call that has begun',
    file: 'src/domain/workflows/apply-workflow.ts',
    find: '  removeStart(durable, message);\n',
    replace: '',
    tests: of(
      'plain-actors/steps',
      'a call that has begun a step is not run again by the next actor of a cancelled name',
    ),
  },
  {
    rule,
    breaks: 'a request to a workflow counts as a cycle',
    file: 'src/domain/workflows/call-cycles.ts',
    find: '  if (!isInCall(callee)) return null;\n',
    replace: '',
    tests: of(
      'plain-actors/steps',
      'is not seen in a chain, or in a workflow that can answer while it waits',
    ),
  },
  {
    rule,
    breaks: 'a cycle through a child is not seen',
    file: 'src/domain/workflows/call-cycles.ts',
    find: "kind === 'child' || isInCall(task)",
    replace: 'isInCall(task)',
    tests: of('plain-actors/steps', 'from an actor to itself, or through its child, is rejected'),
  },
];
