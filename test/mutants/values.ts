/** The rules of the value stream. */
import { of, type Mutant, type Tests } from './mutant.ts';

const stream = (title: string): Tests => of('simulation/values/value-stream', title);
const large = (title: string): Tests => of('simulation/values/large-values', title);
const unit = (title: string): Tests => of('unit/values/value-stream', title);
const decisions = 'src/domain/values/decide-values.ts';
const keeper = 'src/runtime/leader/values/stream-keeper.ts';
const endpoints = 'src/runtime/leader/values/leader-values.ts';
const places = 'src/runtime/leader/values/places.ts';
const workflows = (title: string): Tests => of('simulation/values/large-workflows', title);
const unreadable = of(
  'simulation/values/unreadable-records',
  'that %s holds only its own task, until it can be read',
);
const survey = 'src/runtime/leader/values/loss-survey.ts';
const uploads = 'src/runtime/leader/values/uploads.ts';
const writes = 'src/runtime/leader/values/stream-writes.ts';
const leases = (title: string): Tests => of('unit/values/stream-writes', title);
const writers = (title: string): Tests => of('simulation/values/stream-writers', title);

const rows: readonly Omit<Mutant, 'rule'>[] = [
  {
    breaks: 'an upload below the seal is accepted',
    file: decisions,
    find: 'sequence > valueStream.sealed',
    replace: 'sequence > 0',
    tests: unit('an upload at or below the seal, or to another stream, is refused'),
  },
  {
    breaks: 'an upload to another stream is accepted',
    file: decisions,
    find: 'valueStream?.id === stored.stream',
    replace: 'valueStream !== null',
    tests: unit('an upload at or below the seal, or to another stream, is refused'),
  },
  {
    breaks: 'a copy replaces a reference that has changed meanwhile',
    file: decisions,
    find: 'records[index]?.sequence === from',
    replace: 'records[index] !== undefined',
    tests: unit('a copy is recorded only if its record is still where it was'),
  },
  {
    breaks: 'messages that are still live are released',
    file: decisions,
    find: 'lowestLive(state) - 1',
    replace: 'Infinity',
    tests: unit('a release stops below the first live message and at the seal'),
  },
  {
    breaks: 'a release is purged before its grace has passed',
    file: decisions,
    find: 'each.at + settings.valueGraceMs <= at',
    replace: 'each.at <= at',
    tests: stream('purges the values of dropped tasks, but not before the grace has passed'),
  },
  {
    breaks: 'a leader purges without the proof that its releases are in the ledger',
    file: keeper,
    find: 'yield* this.#usable();\n    yield* this.#proveLeadership();',
    replace: 'yield* this.#usable();',
    tests: stream('a leader that cannot append leaves a restored stream alone'),
  },
  {
    breaks: 'a value leaves the state with its first holder',
    file: 'src/domain/values/apply-values.ts',
    find: ' || value.holders.size > 0',
    replace: '',
    tests: large('is stored once for all tasks that hold it, until the last is dropped'),
  },
  {
    breaks: 'an earlier release covers sequences that are used again after a loss',
    file: 'src/domain/values/apply-values.ts',
    find: 'upTo: Math.min(upTo, last), at',
    replace: 'upTo, at',
    tests: stream(
      'accepting the loss of its end keeps the other values, and no earlier release purges new ones',
    ),
  },
  {
    breaks: 'a stream that does not match the ledger is written',
    file: keeper,
    find: 'found !== null && this.#mismatch === null',
    replace: 'found !== null',
    tests: stream('while the stream %s, tasks wait and nothing is written'),
  },
  {
    breaks: "another ledger's stream is adopted",
    file: keeper,
    find: ' || created.last > 0',
    replace: '',
    tests: stream("another ledger's stream is neither written nor purged"),
  },
  {
    breaks: 'a purge reaches a stream with another id',
    file: 'src/nats/ledger/value-stream.ts',
    find: 'filter: this.#options.subjects.values(id), ',
    replace: '',
    tests: of('conformance/nats', 'ignores requests that name the id of another stream'),
  },
  {
    breaks: 'payloads take the room of results',
    file: uploads,
    find: "if (role === 'client') return 'payload';",
    replace: '',
    tests: stream(
      'a full stream refuses payloads and degrades the fleet, while tasks still end or are cancelled',
    ),
  },
  {
    breaks: "a client uses another's upload",
    file: uploads,
    find: '`${role} ${id} ${name}`',
    replace: '`${role} ${id}`',
    tests: large('only its uploader can use an upload'),
  },
  {
    breaks: 'an agent reads the payload of any task',
    file: places,
    find: 'read.attempt.id === read.task && ',
    replace: '',
    tests: large('an agent reads and uploads only for its current attempts'),
  },
  {
    breaks: 'a hash lets a reader of one task read the values of another',
    file: places,
    find: 'value.holders.has(id)',
    replace: 'true',
    tests: workflows(
      'is read only by task and hash on the subject of workflows, and a plain read gets its preview',
    ),
  },
  {
    breaks: 'a value that is overwritten is never released',
    file: 'src/domain/values/holders.ts',
    find: '!own.some((each) => each.hash === hash)',
    replace: 'own.length < 0',
    tests: workflows('releases a value that it overwrites, and all when it is dropped'),
  },
  {
    breaks: 'a delayed message loses its value on the way to its recipient',
    file: 'src/domain/messages/messages-feature.ts',
    find: 'if (recipient !== undefined) for',
    replace: "if (recipient === '') for",
    tests: workflows('waits in a backlog until a task has its name, or is released when none comes'),
  },
  {
    breaks: 'an agent that cannot read large values gets a task with a large message',
    file: 'src/domain/placement/eligibility/requirement.ts',
    find: "features.push('largeValues')",
    replace: 'features.push()',
    tests: workflows(
      'keeps its task from an agent that has not announced the feature, also once the task is queued',
    ),
  },
  {
    breaks: 'a small message overtakes a large one',
    file: 'src/sdk/requests/send-queue.ts',
    find: 'line.isBusy = true;',
    replace: '',
    tests: workflows('is not overtaken by later ones, starts its task, and is stored once under a key'),
  },
  {
    breaks: 'one interrupted round of compaction uses up the room for all others',
    file: 'src/domain/values/compaction.ts',
    find: 'capacity / 4',
    replace: 'capacity',
    tests: of('unit/values/compaction', 'rounds of compaction whose leaders die leave room for another'),
  },
  {
    breaks: 'bytes that do not match their digest are served and copied',
    file: 'src/runtime/values/records.ts',
    find: 'digestOf(data) === hash',
    replace: 'data.length > 0',
    tests: of('simulation/values/compaction-reads', 'keeps its original while reads give a flipped bit'),
  },
  {
    breaks: 'an unreadable segment fails its task',
    file: 'src/runtime/values/segment-reader.ts',
    find: "problem('LIMIT_REACHED', ",
    replace: "problem('LEDGER_BROKEN', ",
    tests: unreadable,
  },
  {
    breaks: 'a task with an unreadable record is assigned again and again',
    file: 'src/domain/placement/order/task-order.ts',
    find: 'this.#options.isUnreadable?.(task) === true) this.#unreadable',
    replace: 'task.ordinal < 0) this.#unreadable',
    tests: unreadable,
  },
  {
    breaks: 'an attempt with an unreadable record keeps its slot',
    file: endpoints,
    find: ' || !this.recalls.isUnreadable(task)',
    replace: ' || attempt > 0',
    tests: unreadable,
  },
  {
    breaks: "a deposed leader advises deleting its successor's stream",
    file: keeper,
    find: 'created.last > 0) yield* this.#proveLeadership();',
    replace: 'created.last > 0) void 0;',
    tests: of('simulation/values/deposed-uploads'),
  },
  {
    breaks: 'a new stream is written to before the ledger has its id',
    file: keeper,
    find: 'this.#isIdUncommitted = true;',
    replace: '',
    tests: of('simulation/values/deposed-uploads'),
  },
  {
    breaks: 'an upload is refused for good without the proof of leadership',
    file: uploads,
    find: 'refuseAsLeader(message, refusal ?? busy)',
    replace: 'refuse(message, refusal ?? busy)',
    tests: of('simulation/values/deposed-uploads'),
  },
  {
    breaks: 'a dry run of accept-loss gives up data',
    file: 'src/domain/cold/losses.ts',
    find: 'if (isDryRun) return accepted(loss);',
    replace: '',
    tests: of('simulation/values/accept-loss', 'that %s is given up alone, and collection goes on'),
  },
  {
    breaks: 'accept-loss believes a server that reads nothing',
    file: survey,
    find: "throw cannotRead('it returns no other message of the stream');",
    replace: '',
    tests: of('simulation/values/accept-loss', 'while the server returns none of %i messages'),
  },
  {
    breaks: 'accept-loss believes a short failure',
    file: survey,
    find: 'SECOND_OPINION_MS = 11_000',
    replace: 'SECOND_OPINION_MS = 0',
    tests: of('simulation/values/accept-loss', 'for a record that is missing for six seconds'),
  },
  {
    breaks: 'accept-loss believes one description of the stream',
    file: survey,
    find: 'const LOOKS = 3',
    replace: 'const LOOKS = 1',
    tests: of('simulation/values/accept-loss', 'if the stream is gone for a moment'),
  },
  {
    breaks: 'an agent that cannot fetch a large payload gets null',
    file: 'src/domain/formats/agent-features.ts',
    find: "? ['largeValues'] : []",
    replace: '? [] : []',
    tests: large('an agent that has not announced the feature gets no large payload'),
  },
  {
    breaks: 'a lease covers a message only after its acknowledgement',
    file: writes,
    find: 'this.#access.lastNamed() + 1',
    replace: 'Infinity',
    tests: writers('no seal overtakes %s whose acknowledgement is late'),
  },
  {
    breaks: 'a lease expects its acknowledgements in order',
    file: writes,
    find: 'if (this.#inFlight === 0) ',
    replace: '',
    tests: leases('no order of writes, answers and ends exposes a message of a held lease'),
  },
  {
    breaks: 'the ledger refers to the messages of a revoked lease',
    file: writes,
    find: ' || lease.isRevoked',
    replace: '',
    tests: writers('a copy that the stream has lost does not replace its original'),
  },
  {
    breaks: 'a lease outlasts its failed writer, and stops compaction',
    file: writes,
    find: 'lease.end();',
    replace: '',
    tests: leases('a writer that %s leaves only garbage'),
  },
  {
    breaks: 'a lease survives records that are given up',
    file: keeper,
    find: 'this.writes.revokeAll();',
    replace: "if (type === 'values.lost') this.writes.revokeAll();",
    tests: writers('an upload is repeated after the accepted loss of %s'),
  },
  {
    breaks: 'an upload with a revoked lease is used',
    file: uploads,
    find: ' && !upload.lease.isRevoked',
    replace: '',
    tests: writers('an upload is repeated after the accepted loss of %s'),
  },
  {
    breaks: 'an expired upload keeps a lease',
    file: uploads,
    find: 'upload.lease.end();\n    this.#uploads.delete',
    replace: 'this.#uploads.delete',
    tests: stream('collects an upload that no submit uses, which must then be repeated'),
  },
];

export const values: readonly Mutant[] = rows.map((row) => ({ rule: 'value stream', ...row }));
