/** The rules of output. */
import { of, type Mutant } from './mutant.ts';

const rule = 'output';

export const output: readonly Mutant[] = [
  {
    rule,
    breaks: 'history and output fill the fleet',
    file: 'src/runtime/leader/values/leader-values.ts',
    find: 'this.#trimmer.trimTails(context, this.#movingBytes);',
    replace: '',
    tests: of(
      'simulation/cold/stored-logs',
      'without the stream, the oldest of both give way, and nothing is refused',
    ),
  },
  {
    rule,
    breaks: 'a step is saved without its output',
    file: 'src/runtime/agent/workflows/attempt-journal.ts',
    find: 'storeOutput(host, running);',
    replace: '',
    tests: of(
      'simulation/output/output-stored',
      'the output of saved steps survives the crash of a running attempt, and the rest is withdrawn',
    ),
  },
  {
    rule,
    breaks: 'stored pieces of a withdrawn try are repeated',
    file: 'src/runtime/output/stored-pieces.ts',
    find: 'withdrawn.includes(item.try ?? 0)',
    replace: 'false',
    tests: of(
      'simulation/output/output-stored',
      'a try that is withdrawn after a step beside it has stored its pieces stays withdrawn',
    ),
  },
  {
    rule,
    breaks: 'stored output returns after a fresh retry',
    file: 'src/domain/fleet/apply-task.ts',
    find: 'discarded: task.attempt',
    replace: 'discarded: 0',
    tests: of(
      'simulation/output/output-stored',
      'a fresh retry withdraws the stored output, however many attempts follow it',
    ),
  },
  {
    rule,
    breaks: 'a type that keeps no history stores its events',
    file: 'src/domain/reports/decide-changes.ts',
    find: 'task.spec.options?.keepHistory === false ? undefined : ',
    replace: '',
    tests: of('machines/history', 'keepHistory: false keeps none'),
  },
  {
    rule,
    breaks: "a page's file may be a URL for the agent to download",
    file: 'src/ai/question.ts',
    find: "url.includes(':', url.indexOf(','))",
    replace: 'false',
    tests: of(
      'ai/chat',
      'answers an invalid question with an error, and never gives the model a URL to download',
    ),
  },
  {
    rule,
    breaks: 'a cursor leads to the turns of another chat',
    file: 'src/http/routes/turns.ts',
    find: 'chainOf(id) !== chainOf(latest)',
    replace: 'false',
    tests: of('http/remote-chat', 'turns come in pages, whose cursor leads to no other conversation'),
  },
  {
    rule,
    breaks: "a page sees a chat's other unread messages",
    file: 'src/http/routes/turns.ts',
    find: "type === 'question' && ",
    replace: '',
    tests: of(
      'http/remote-chat',
      'a question during an approval stays visible, also after a reload, and Stop lets it through',
    ),
  },
  {
    rule,
    breaks: 'a cursor leads to the output of an unrelated task',
    file: 'src/runtime/output/family-reader.ts',
    find: 'await this.#checkChildren(root);',
    replace: '',
    tests: of(
      'simulation/output/output-family',
      'a cursor cannot lead to a task outside the family, or tell whether one exists',
    ),
  },
  {
    rule,
    breaks: 'a restart withdraws the pieces of saved steps',
    file: 'src/domain/output/record-output.ts',
    find: 'if (isNews)',
    replace: 'if (false)',
    tests: of(
      'simulation/output/output-steps',
      'a restart keeps the pieces of saved steps, although their agent is dead',
    ),
  },
  {
    rule,
    breaks: 'a replay writes again',
    file: 'src/runtime/agent/attempts/handler-output.ts',
    find: "durable?.isReplaying === true ? 'replay' : 'handler'",
    replace: "'handler'",
    tests: of('simulation/output/output-steps', 'what is written around each kind of wait appears once'),
  },
  {
    rule,
    breaks: 'a lost attempt is withdrawn although it can be resumed',
    file: 'src/runtime/output/attempt-plan.ts',
    find: "end === null || end === 'lost' ||",
    replace: 'end === null ||',
    tests: of('simulation/output/output', 'an attempt that is resumed after a false death is not withdrawn'),
  },
  {
    rule,
    breaks: 'a step that is saved keeps the pieces of one that runs beside it',
    file: 'src/runtime/output/tries.ts',
    find: 'if (first <= pieces) unsaved.push(first);',
    replace: '',
    tests: of(
      'simulation/output/output-tries',
      'loses its pieces, but a step that was saved between them keeps its own',
    ),
  },
  {
    rule,
    breaks: 'a withdrawn try takes the pieces between its own with it',
    file: 'src/runtime/output/sequencer.ts',
    find: 'if (isInterleaved) this.#rewind',
    replace: 'if (false) this.#rewind',
    tests: of(
      'simulation/output/output-tries',
      'loses its pieces, but a step that was saved between them keeps its own',
    ),
  },
];
