/** What a connection, a client or a handler may do and see. */
import { of, type Mutant } from './mutant.ts';

export const permissions: readonly Mutant[] = [
  {
    breaks: "a heartbeat's sender is read from the body instead of the subject",
    rules: [19],
    file: 'src/runtime/messaging/agent-subscription.ts',
    find: 'onMessage(admitted, from);',
    replace: 'onMessage(admitted, (admitted as { id?: AgentId }).id ?? from);',
    tests: of(
      'simulation/messaging/stale-messages',
      "a heartbeat's sender comes from the subject, not the body",
    ),
  },
  {
    breaks: 'an agent that never leads may append to the ledger',
    rules: [19],
    file: 'infra/nats/permissions/agent.conf',
    find: '    "conclave.<fleet>.agent.ballot.<name>"',
    replace: `    "conclave.<fleet>.agent.ballot.<name>"
    "_conclave.<fleet>.ledger"`,
    tests: of('integration/permissions', "%s may not publish as another user or on other roles' subjects"),
  },
  {
    breaks: 'an agent may speak as any other',
    rules: [19],
    file: 'infra/nats/permissions/agent.conf',
    find: '    "conclave.<fleet>.agent.report.<name>"',
    replace: '    "conclave.<fleet>.agent.report.*"',
    tests: of('integration/permissions', "%s may not publish as another user or on other roles' subjects"),
  },
  {
    breaks: 'an answer goes wherever the request says',
    rules: [19],
    file: 'src/runtime/messaging/respond.ts',
    find: 'if (subjects.isReply(message.replyTo, from)) return true;',
    replace: 'if (subjects.isReply(message.replyTo, from) || message.subject !== "") return true;',
    tests: of('integration/replies', 'no request is answered on a forged reply subject'),
  },
  {
    breaks: 'an agent that may lead may vote as any other',
    rules: [19],
    file: 'infra/nats/permissions/electable-agent.conf',
    find: `    "conclave.<fleet>.agent.ballot.<name>"
`,
    replace: `    "conclave.<fleet>.agent.ballot.<name>"
    "conclave.<fleet>.agent.ballot.*"
`,
    tests: of('integration/permissions', "%s may not publish as another user or on other roles' subjects"),
  },
  {
    breaks: 'a client may report as any agent',
    rules: [19],
    file: 'infra/nats/permissions/client.conf',
    find: `    "conclave.<fleet>.api.submit"
`,
    replace: `    "conclave.<fleet>.api.submit"
    "conclave.<fleet>.agent.report.*"
`,
    tests: of('integration/permissions', "%s may not publish as another user or on other roles' subjects"),
  },
  {
    breaks: 'an HTTP server may append to the ledger',
    rules: [19],
    file: 'infra/nats/permissions/http-server.conf',
    find: `    "conclave.<fleet>.api.submit"
`,
    replace: `    "conclave.<fleet>.api.submit"
    "_conclave.<fleet>.ledger"
`,
    tests: of('integration/permissions', "%s may not publish as another user or on other roles' subjects"),
  },
  {
    breaks: 'an operator may empty the ledger',
    rules: [19],
    file: 'infra/nats/permissions/operator.conf',
    find: `    "conclave.<fleet>.api.submit"
`,
    replace: `    "conclave.<fleet>.api.submit"
    "$JS.API.STREAM.PURGE.CONCLAVE_<fleet>"
`,
    tests: of('integration/permissions', "%s may not publish as another user or on other roles' subjects"),
  },
  {
    breaks: 'a stream that republishes its messages is accepted',
    rules: [19],
    file: 'src/nats/streams/stream-config.ts',
    find: 'republish: undefined,',
    replace: '',
    tests: of('conformance/nats-stream', 'is refused with a different %s, naming the field (%j)'),
  },
  {
    breaks: 'a key named __proto__ sets the prototype of a decoded value',
    file: 'src/wire/encoding/plain.ts',
    find: 'if (!reservedKeys.has(key)) copy[key] = this.#value(value);',
    replace: 'if (key !== null) copy[key] = this.#value(value);',
    tests: of('unit/wire/codec', 'may hold the key %s, however deep'),
  },
  {
    breaks: 'a client may move a source',
    file: 'src/wire/operations.ts',
    find: "subject: 'remove', field: 'source'",
    replace: "subject: 'retry', field: 'source'",
    tests: of(
      'sources/permissions',
      'a connection with the role alone reads, and only an operator may seek and remove',
    ),
  },
  {
    breaks: "a client uses another's upload",
    file: 'src/runtime/leader/values/uploads.ts',
    find: '`${role} ${id} ${name}`',
    replace: '`${role} ${id}`',
    tests: of('simulation/values/large-values', 'only its uploader can use an upload'),
  },
  {
    breaks: 'an agent reads the payload of any task',
    file: 'src/runtime/leader/values/places.ts',
    find: 'read.attempt.id === read.task && ',
    replace: '',
    tests: of('simulation/values/large-values', 'an agent reads and uploads only for its current attempts'),
  },
  {
    breaks: 'a client can imitate an actor',
    file: 'src/runtime/leader/requests/read-changes.ts',
    find: 'sent.isActorMessage === true ? ACTOR_MESSAGE : ROUTE_EVENT',
    replace: 'type === ROUTE_EVENT ? ROUTE_EVENT : ACTOR_MESSAGE',
    tests: of('machines/actor-tasks', 'cannot be imitated by a client'),
  },
  {
    breaks: "an error's JSON form keeps its credentials",
    file: 'src/values/serialize.ts',
    find: 'withoutCredentials(this.json(error))',
    replace: 'this.json(error)',
    tests: of(
      'values/error-credentials',
      'the ledger gets none from a step, a child, or an error in a result',
    ),
  },
  {
    breaks: 'a message keeps the values of a query',
    file: 'src/wire/encoding/error-credentials.ts',
    find: "text.replaceAll(parameter, '$1redacted')",
    replace: 'text',
    tests: of(
      'values/error-credentials',
      'a message and a stack have no value of a query: with url: /b?key=* (Caused by a reset)',
    ),
  },
  {
    breaks: 'a catch hides the use of a redacted field',
    file: 'src/sdk/steps/journal/redacted-fields.ts',
    find: 'void work.fail(error, scope.operation);',
    replace: '',
    tests: of('values/redacted-fields', 'also if the step itself catches the refusal'),
  },
  {
    breaks: 'a parked handler does not count with its input',
    file: 'src/runtime/agent/workflows/saved-values.ts',
    find: 'parked.inputBytes + ',
    replace: '',
    tests: of('workflows/parking', 'a parked handler counts with its large payload against the cache'),
  },
  {
    breaks: "a list's items are checked before its length",
    file: 'src/wire/validation/validator.ts',
    find: 'thinned(value, [schema])',
    replace: 'value',
    tests: of('unit/wire/validator', 'is refused for its length, before any item is judged'),
  },
  {
    breaks: 'an attempt runs in the async context of its assignment',
    file: 'src/sdk/hooks/surround.ts',
    find: 'joining.runInAsyncScope(inOwnContext, undefined, run)',
    replace: 'inOwnContext(run)',
    tests: of('hooks/around', 'what an attempt or call enters reaches no other'),
  },
  {
    breaks: 'the public events have the errors of rejected calls',
    file: 'src/runtime/reads/events/public-fields.ts',
    find: 'calls: false',
    replace: 'calls: true',
    tests: of('http/rejected-calls', 'HTTP has the counts and the error, and no other view has the error'),
  },
  {
    breaks: 'an address in an event starts a task',
    file: 'src/machines/inputs.ts',
    find: 'tree.references.fromOutside(event)',
    replace: 'event',
    tests: of('machines/driver'),
  },
  {
    breaks: 'a handler can pause any work',
    file: 'src/domain/reports/retry-later.ts',
    find: '!names.includes(pause)',
    replace: 'names.length === 0',
    tests: of('simulation/tasks/task-timing', 'may not pause type:other'),
  },
];
