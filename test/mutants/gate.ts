/** Mutants of the gate, which recalls archived records before a decision. */
import { of, type Mutant, type Tests } from './mutant.ts';

const named = (name: string): Tests => of('archive/gate', name);

const answers = named('a request that names an archived run gets the answer that memory would give');
const keys = named('an archived key is found by a submit and by a step');
const order = named("a waiting request is overtaken by all but its sender's requests to the same task");
const batch = named(
  'a batch gets through although its recall takes longer than a request waits or a record stays',
);
const slow = named('a slow recall refuses only its own report, and a late copy of that commit too');
const repeat = named(
  'the repeat of a recorded commit is not refused, but a result that needs an unreadable run is',
);
const undeclared = named('an undeclared lookup is logged and refused, and its repeat gets the right answer');

const mutants: readonly Omit<Mutant, 'rule'>[] = [
  {
    breaks: "the addresses of an operation's row are not declared",
    file: 'src/runtime/leader/endpoints/client-endpoints.ts',
    find: 'leader.requestQueue.declare(message, addresses);',
    replace: ';',
    tests: of('archive/addresses', 'every operation that takes the id of a task finds an archived run'),
  },
  {
    breaks: 'the lookup of an id does not report its miss',
    file: 'src/domain/tasks/requested-task.ts',
    find: 'noteMissed({ id });',
    replace: ';',
    tests: undeclared,
  },
  {
    breaks: 'a submit does not declare its name',
    file: 'src/domain/tasks/request-lookups.ts',
    find: 'lookups.push({ type, name: options.name });',
    replace: ';',
    tests: answers,
  },
  {
    breaks: 'a submit does not declare its key',
    file: 'src/domain/tasks/request-lookups.ts',
    find: 'lookups.push({ key: idempotencyKey });',
    replace: ';',
    tests: keys,
  },
  {
    breaks: 'a message does not declare its recipient',
    file: 'src/domain/tasks/request-lookups.ts',
    find: 'lookups.push(to);',
    replace: '',
    tests: answers,
  },
  {
    breaks: 'a report does not declare the task that it awaits',
    file: 'src/domain/reports/changes.ts',
    find: 'lookups.push(awaits.to);',
    replace: ';',
    tests: answers,
  },
  {
    breaks: 'a child does not declare the task that has its key',
    file: 'src/domain/reports/changes.ts',
    find: 'lookups.push({ id });',
    replace: ';',
    tests: named('a fresh retry gives a child the key of its archived earlier run'),
  },
  {
    breaks: 'reports do not ask for their records',
    file: 'src/domain/reports/changes.ts',
    find: 'context.refusalOfArchived?.(() => lookupsOfChanges(context.state, task, changes)) ?? null',
    replace: 'null',
    tests: repeat,
  },
  {
    breaks: 'a message to an archived chain gets a new key',
    file: 'src/runtime/leader/endpoints/send-endpoint.ts',
    find: 'decideSend(context, request, current())',
    replace: 'decideSend(context, request, messages)',
    tests: named('the key of a message to an archived chain is that of its first task'),
  },
  {
    breaks: 'a row that has not been read counts as absent',
    file: 'src/runtime/leader/gate/recalls.ts',
    find: "values.archive.reader.peek(addressOf(lookup)) !== 'absent'",
    replace: "typeof values.archive.reader.peek(addressOf(lookup)) === 'object'",
    tests: answers,
  },
  {
    breaks: 'a request passes when its block cannot be read',
    file: 'src/runtime/leader/gate/gate.ts',
    find: 'request.refuse(failure);',
    replace: 'request.pass(request.addresses());',
    tests: named('an unreadable block holds up only the work that names its runs, and fails none'),
  },
  {
    breaks: 'a message overtakes one that waits',
    file: 'src/runtime/leader/gate/gate.ts',
    find: '!isBehind && ',
    replace: '',
    tests: order,
  },
  {
    breaks: 'a request by id overtakes one by name',
    file: 'src/runtime/leader/gate/gate.ts',
    find: 'addresses.add(addressOfName(spec.type, spec.options.name));',
    replace: ';',
    tests: order,
  },
  {
    breaks: 'a request waits for that of another sender',
    file: 'src/runtime/leader/gate/gate.ts',
    find: '`${sender} ${address}`',
    replace: 'address',
    tests: order,
  },
  {
    breaks: 'the first records of a batch leave before its last are back',
    file: 'src/runtime/leader/gate/recalls.ts',
    find: 'if (this.#needed.has(address)) return true;',
    replace: '',
    tests: batch,
  },
  {
    breaks: 'the records of a refused request leave before its repeat',
    file: 'src/runtime/leader/gate/recalls.ts',
    find: 'now + REPEAT_MS',
    replace: 'now',
    tests: batch,
  },
  {
    breaks: 'a late copy of a refused commit is stored',
    file: 'src/runtime/leader/gate/gate.ts',
    find: 'this.#refusedCommits.add(report, answer);',
    replace: ';',
    tests: slow,
  },
  {
    breaks: 'a slow recall refuses all reports of a request',
    file: 'src/runtime/leader/endpoints/report-endpoint.ts',
    find: 'hasParts: true,',
    replace: '',
    tests: slow,
  },
  {
    breaks: 'an undeclared lookup goes unnoticed',
    file: 'src/runtime/leader/gate/lookup-check.ts',
    find: 'throw new UndeclaredLookup(missed);',
    replace: ';',
    tests: undeclared,
  },
  {
    breaks: 'half a decision is stored',
    file: 'src/runtime/leader/gate/lookup-check.ts',
    find: ' || decision.hasEmitted) throw',
    replace: ') throw',
    tests: named('an undeclared lookup after an event ends the term, and stores nothing of its decision'),
  },
];

export const gate: readonly Mutant[] = mutants.map((each) => ({ rule: 'archive, the gate', ...each }));
