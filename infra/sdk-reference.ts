/**
 * Generates the reference in docs/reference/sdk.md from doc comments and `examples/sdk.test.ts`. A call without a doc comment or an
 * example is an error. `make docs` regenerates the page.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { actorOptionNames } from '../src/machines/chart.ts';

const root = join(import.meta.dirname, '..');
const examplesFile = 'examples/sdk.test.ts';

const sources = [
  'src/sdk/join.ts',
  'src/sdk/connect.ts',
  'src/sdk/fleet.ts',
  'src/sdk/options/calls.ts',
  'src/sdk/agent/agent.ts',
  'src/sdk/agent/while-leading.ts',
  'src/runtime/agent/leader-work.ts',
  'src/sdk/tasks/task.ts',
  'src/domain/tasks/filters.ts',
  'src/domain/tasks/options.ts',
  'src/domain/limits/decide-limits.ts',
  'src/runtime/agent/attempts/retry-later.ts',
  'src/sdk/fleet/failures.ts',
  'src/sdk/fleet/schedules.ts',
  'src/sdk/fleet/lower-version.ts',
  'src/domain/base/request-fields.ts',
  'src/sdk/fleet/statecharts.ts',
  'src/sdk/check/types.ts',
  'src/sdk/tasks/task-type.ts',
  'src/sdk/tasks/define-workflow.ts',
  'src/sdk/tasks/on-failure.ts',
  'src/sdk/sources/define-source.ts',
  'src/sdk/sources/types.ts',
  ...['define', 'event-time', 'tag-task', 'actors', 'answers', 'instance', 'chart'].map(
    (name) => `src/machines/${name}.ts`,
  ),
  'src/sdk/options/options.ts',
  'src/sdk/requests/wait-limit.ts',
  'src/sdk/fleet/proposal.ts',
  'src/sdk/fleet/bulk.ts',
  'src/sdk/options/page.ts',
  ...['replay', 'replay-entries', 'verify', 'verify-entries'].map((name) => `src/sdk/ledger/${name}.ts`),
  'src/http/start.ts',
  'src/http/options.ts',
  'src/http/access/proxy-options.ts',
  'src/http/mint.ts',
  ...['connection', 'message-sender', 'remote-actor', 'remote-snapshot', 'remote-task', 'remote-chat'].map(
    (name) => `src/browser/${name}.ts`,
  ),
  'src/nats/server/private-server.ts',
  'src/nats/server/server-process.ts',
  'src/nats/connection/credentials.ts',
  'src/nats/connection/connection.ts',
  'src/runtime/agent/attempts/handler-context.ts',
  'src/runtime/agent/attempts/running-task.ts',
  'src/sdk/hooks/types.ts',
  'src/sdk/steps/steps.ts',
  'src/sdk/tasks/named.ts',
  ...['history', 'summaries', 'tries'].map((name) => `src/sdk/fleet/${name}.ts`),
  'src/runtime/output/pieces.ts',
  ...['options', 'chat', 'question', 'durable', 'messages-of', 'recent-turns', 'tool-call'].map(
    (name) => `src/ai/${name}.ts`,
  ),
  'src/plain-actors/define.ts',
  'src/plain-actors/declare.ts',
  'src/plain-actors/declaration-types.ts',
  'src/plain-actors/types.ts',
  'src/lib/listening.ts',
];

/** Sections of calls. Each lists functions, or a class or interface with the variable name that the examples use for it. */
const called: readonly (readonly [heading: string, ...(readonly [declaration: string, as: string])[]])[] = [
  [
    'Entry points',
    ['joinFleet', ''],
    ['connectFleet', ''],
    ['lazyFleet', ''],
    ['defineTask', ''],
    ['defineWorkflow', ''],
    ['defineSource', ''],
  ],
  ['TaskType', ['TaskType', 'type']],
  ['Fleet', ['Fleet', 'fleet']],
  ['TaskHandle', ['TaskHandle', 'task']],
  ['Agent', ['Agent', 'agent']],
];

/** The page prints the examples of these calls, and only the parameters of the others. */
const shownWithExample = new Set([
  ...['joinFleet', 'defineTask', 'type.task', 'type.handle', 'task.outcome', 'task.output'],
  ...['submit', 'submitMany', 'submitToEach', 'named', 'tasks', 'cancelMany', 'vote', 'limit', 'onEvent'].map(
    (name) => `fleet.${name}`,
  ),
]);

/** These need a real NATS server, so they have no example: the examples run in the simulation. */
const serverFunctions = [
  'startHttpServer',
  'mintTaskToken',
  'startPrivateServer',
  'readDeployments',
  'replayLedger',
  'verifyLedger',
];

/** Of `conclave/machines`. Their examples are in the guide. */
const machineFunctions = [
  'defineMachine',
  'fromTask',
  'fromVote',
  'named',
  'eventTime',
  'tagTask',
  'reply',
  'reject',
  'fromSnapshot',
];

const aiFunctions = ['durable', 'stepOf', 'messagesOf', 'chatSession', 'recentTurns'];
const browserFunctions = ['remoteActor', 'remoteTask', 'remoteChat', 'turnOf'];

/** Tables of members. Each lists an interface, followed by those that it inherits from. The first to have a member describes it. */
const given: readonly (readonly [heading: string, about: string, ...interfaces: string[]])[] = [
  ['Options of connectFleet', '', 'ConnectOptions', 'NatsAuth', 'BroughtConnections'],
  ['Options of joinFleet', 'The options of `connectFleet` except `inboxPrefix`, and:', 'JoinOptions'],
  ['Argument of limit', 'See [groups and limits](../guides/groups.md).', 'LimitSpec'],
  ['Options of defineTask', '', 'TaskTypeOptions'],
  ['Options of defineActor', '', 'ActorDefinition'],
  [
    'Method of declareActor',
    '`declareActor` takes the options of `defineActor` except `schemas`. Each of its `methods` is an object with:',
    'MethodDeclaration',
  ],
  [
    'Context of a method',
    'From the context of a handler: `step`, `sleep`, `call`, `ask`, `start`, `send`, `request`, `outcome`, `cancel`, `cancelReminder`, `signal`, `write`, `log`, `progress` and `tag`. And:',
    'MethodContext',
  ],
  [
    'Options of a call to an actor',
    '`call` and `send` of an actor take the options of a request or message, and:',
    'CallerOption',
  ],
  [
    'Options of on',
    'The function that [`on`](../guides/rooms.md#events) returns stops listening, and has a promise `started`.',
    'ListenOptions',
  ],
  ['Options of reminders.set', '', 'ActorReminderOptions'],
  ['Options of defineSource', 'See [sources](sources.md).', 'SourceOptions'],
  ['Options of the handle of a source', '', 'SourceHandleOptions'],
  ['Argument of route', '', 'SourceMessage'],
  ['Options of defineMachine', '', 'MachineOptions'],
  [
    'Options of an XState actor',
    `For \`actors\` of \`defineMachine\`. The task options ${actorOptionNames.map((name) => `\`${name}\``).join(', ')}, and:`,
    'ActorOptions',
  ],
  ['Argument of migrate', '', 'OldInstance'],
  ['Snapshot of an instance', '', 'InstanceSnapshot', 'MachineInstanceSnapshot'],
  ['Result of a request to an instance', 'A snapshot, and:', 'RequestSnapshot'],
  ['Observer of an instance', '`subscribe` takes this, or only the function `next`.', 'InstanceObserver'],
  ['Options of waitFor', '`request` takes these, and the options of `send`.', 'WaitForOptions'],
  ['Options of history', '', 'HistoryOptions'],
  ['Statechart filter', '', 'StatechartFilter'],
  ['Options of check', '', 'CheckOptions'],
  ['Result of check', '', 'CheckReport'],
  ['Options of a check of handlers', '', 'CheckOptions', 'HandlerCheckOptions'],
  ['Result of a check of handlers', '', 'HandlerCheckReport'],
  ['Argument of an around hook', 'See [hooks](../guides/hooks.md#around).', 'Work'],
  ['Result of run in an around hook', '', 'WorkOutcome'],
  [
    'Argument of onLog',
    'It also has `task` and `carried`, like the argument of an around hook.',
    'TaskLogLine',
  ],
  ['Handler argument: task', '', 'RunningTask'],
  [
    'Handler argument: context',
    'Its type is `TaskContext`, or `ExactContext` with exact values. See [workflows](../guides/workflows.md) for the steps and waits.',
    'AttemptContext',
    'Tagging',
    'StepFunctions',
    'WorkflowFunctions',
    'RequestFunctions',
    'StableValues',
  ],
  ['Options of step', '', 'StepOptions', 'CancellableOptions'],
  ['Argument of a step', '', 'StepInfo', 'TryInfo'],
  [
    'Options of every wait',
    '`start` and `send` in a workflow take `cancellable`, and `send` also `delayMs`, `everyMs` and `reminder`.',
    'WaitOptions',
    'CancellableOptions',
  ],
  ['Options of call', 'Those of every wait, and:', 'ChildOptions'],
  ['Options of receive', '`accept` takes these too. Those of every wait, and:', 'ReceiveOptions'],
  ['Options of request in a workflow', 'Those of every wait, and:', 'AnswerWaitOptions'],
  [
    'Recipient',
    'In a workflow, `to` is the id of a task, `{ id }`, or an object with these fields:',
    'NamedRecipient',
  ],
  [
    'Options of durable',
    'From `conclave/ai`; see [the AI SDK in a workflow](../guides/ai-sdk.md).',
    'DurableOptions',
  ],
  [
    'Options of a tool',
    '`retries`, `backoff`, `timeoutMs` and `errors` as for [a step](#options-of-step), and:',
    'ToolOptions',
  ],
  ['Limit of a model', '', 'ModelLimit'],
  ['Options of chatSession', '', 'ChatOptions'],
  ['Conversation', 'What `chatSession` returns.', 'Conversation', 'ChatSession'],
  ['Request of a chat', '', 'ChatRequest'],
  ['Options of handle', '', 'HandleOptions'],
  ['Argument of onFailure', 'See [failure hooks](tasks.md#failure-hooks).', 'FailedTask'],
  ['Options of RetryLater', '', 'RetryLaterOptions'],
  [
    'Argument of whileLeading',
    'See [leader-only work](../guides/leader-work.md).',
    'LeaderTerm',
    'LeaderContext',
  ],
  [
    'A task to submit',
    'In `fleet.submit(type, payload, options)`, the options are all fields except `type` and `payload`.',
    'TaskInput',
    'TaskOptionValues',
  ],
  [
    'Task approval',
    '`people`, `approvals` and `agents` as in [a proposal](#a-proposal), and:',
    'TaskApproval',
  ],
  [
    'Named handle',
    'What `fleet.named` returns. Each call finds the task that holds the name or, if the name is free, the last one that had it. It has the methods of a [TaskHandle](#taskhandle), and:',
    'NamedHandle',
    'NamedTaskHandle',
  ],
  [
    'Options of send',
    'All except `idempotencyKey` need a named handle. `request` also takes [`timeoutMs` and `signal`](#options-of-waitfor).',
    'SendOptions',
    'ReminderOptions',
    'NamedSendOptions',
  ],
  ['Options of result and outcome', '', 'ResultOptions'],
  ['Options of output', '', 'OutputOptions'],
  ['Options of cancel', '', 'CancelOptions'],
  ['Options of retry', '', 'RetryOptions'],
  ['Options of fleet.task', '', 'TaskViewOptions'],
  ['Options of fleet.workflow', '', 'WorkflowOptions'],
  ['Options of fleet.tries', '', 'TriesOptions'],
  ['Options of fleet.type', '', 'TypeSummaryOptions'],
  ['Options of status and elect', '', 'CallOptions'],
  ['Task filter', '', 'TaskFilter', 'TaskChoice', 'PageFilter'],
  ['Failure filter', 'The fields of a task filter that select tasks, except `status`, and:', 'FailureFilter'],
  ['Type filter', '', 'TypeFilter'],
  [
    'Selection of cancelMany, retryMany and deleteMany',
    'The fields of a task filter that select tasks, and:',
    'TaskSelection',
  ],
  ['Options of cancelMany, retryMany and deleteMany', '', 'BulkOptions'],
  ['A proposal', '', 'ProposalInput', 'PanelInput', 'PeopleInput'],
  ['A ballot', 'Either `person` or `voter`, which is the name of who votes, and:', 'Ballot'],
  ['Proposal result', '', 'ProposalResult'],
  [
    'Proposal filter',
    '`order`, `skip`, `limit`, `cursor` and `preview` as in a task filter, and:',
    'ProposalFilter',
  ],
  ['Schedule', '', 'ScheduleSpec'],
  ['Schedule filter', '', 'ScheduleFilter'],
  ['Tick', '', 'Tick'],
  ['Agent filter', '', 'AgentFilter'],
  ['Options of lowerVersion', '', 'LowerVersionOptions'],
  ['Options of drain, pause, resume and remove', '', 'OrderOptions'],
  ['Options of startHttpServer', 'The options of `connectFleet`, and:', 'HttpOptions'],
  ['Options of proxy', 'For `startHttpServer`. All are required.', 'ProxySignInOptions'],
  ['Options of mintTaskToken', '', 'TaskTokenOptions'],
  [
    'Options of remoteActor',
    'From [`conclave/browser`](../guides/browser.md). `remoteTask` takes `url` and `token`.',
    'RemoteActorOptions',
    'RemoteOptions',
  ],
  ['Options of remoteChat', '`url` and `token` as above, and:', 'RemoteChatOptions'],
  ['Remote actor', 'For a machine.', 'RemoteActor'],
  ['Remote actor with methods', 'For the type that `defineActor` returns.', 'RemoteActorHandle'],
  [
    'Remote snapshot',
    'Only the result of `request` has `answer` and `isIgnored`.',
    'RemoteSnapshot',
    'RemoteRequestSnapshot',
  ],
  ['Remote task', '', 'RemoteTask'],
  ['Options of a remote send or request', '', 'RemoteSendOptions'],
  ['Options of a remote output', '', 'RemoteOutputOptions'],
  ['Options of startPrivateServer', '', 'PrivateServerOptions'],
  ['Options of replayLedger', 'The options of `connectFleet`, and:', 'ReplayOptions'],
  ['Options of verifyLedger', 'The options of `connectFleet` except `settings`, and:', 'VerifyOptions'],
];

type Declaration =
  | ts.InterfaceDeclaration
  | ts.ClassDeclaration
  | ts.FunctionDeclaration
  | ts.TypeAliasDeclaration;

/** Returns Markdown. Throws if a doc comment or an example is missing. */
export function sdkReference(): string {
  // Where two files declare one name, the first in the list counts.
  const declarations = new Map(sources.toReversed().flatMap(declarationsIn));
  const examples = examplesIn(readFileSync(join(root, examplesFile), 'utf8'));
  const missing: string[] = [];
  const named = (name: string): Declaration => {
    const found = declarations.get(name);
    if (found === undefined) throw new Error(`${name} is in none of the sources of the SDK's reference`);
    return found;
  };
  const wordsOf = (node: ts.Node, name: string): string => {
    const words = docOf(node);
    if (words === '') missing.push(`${name} has no docstring`);
    return words;
  };
  const call = (name: string, node: ts.Node): string => {
    const example = examples.get(name);
    // The simulation has no `lazyFleet`, since its connections need no server.
    if (example === undefined && name !== 'lazyFleet') missing.push(`${name} has no test in ${examplesFile}`);
    if (shownWithExample.has(name))
      return `#### ${name}\n\n${wordsOf(node, name)}\n\n\`\`\`ts\n${example ?? ''}\n\`\`\``;
    return `#### ${name}\n\n\`${name}(${parametersOf(node)})\`: ${wordsOf(node, name)}`;
  };
  const table = (fields: readonly (readonly [string, ts.Node])[], of: string): string => {
    if (fields.length === 0) return '';
    const rows = fields.map(([name, node]) => `| \`${name}\` | ${inCell(wordsOf(node, `${of}.${name}`))} |`);
    return ['| field | meaning |', '| --- | --- |', ...rows].join('\n');
  };
  const calls = called.map(([heading, ...all]) => {
    const parts = all.map(([name, as]) => {
      const node = named(name);
      if (ts.isFunctionDeclaration(node)) return call(name, node);
      const methods = membersOf(node, isMethod).map(([method, at]) => call(`${as}.${method}`, at));
      return [docOf(node), table(membersOf(node, isField), name), ...methods].join('\n\n');
    });
    return `### ${heading}\n\n${parts.join('\n\n')}`;
  });
  const described = (name: string): string => `#### ${name}\n\n${wordsOf(named(name), name)}`;
  const machines = [
    'From `conclave/machines`; [Statecharts](../guides/statecharts.md) has examples. `instance` is what `fleet.named` returns for a machine.',
    ...machineFunctions.map(described),
    ...[
      ...new Map(['MachineInstance', 'InstanceHandle'].flatMap((each) => membersOf(named(each), isMethod))),
    ].map(([name, node]) => `#### instance.${name}\n\n${wordsOf(node, name)}`),
  ];
  const methodsOf = (name: string, as: string): string[] =>
    membersOf(named(name), isMethod).map(
      ([method, node]) => `#### ${as}.${method}\n\n${wordsOf(node, method)}`,
    );
  const objects = given.map(([heading, about, ...names]) => {
    const fields = names
      .flatMap((name) => membersOf(named(name), (member) => isField(member) || isMethod(member)))
      .filter(([name], index, all) => all.findIndex(([other]) => other === name) === index);
    return `### ${heading}\n\n${about}\n\n${table(fields, names[0] ?? '')}`;
  });
  if (missing.length > 0) throw new Error(missing.join('\n'));
  return [
    ...calls,
    '### Accepted requests',
    '`accept` returns [a request](../guides/workflows.md#requests), whose `message` is what the caller has sent.',
    ...methodsOf('AcceptedRequest', 'request'),
    '### Actors',
    'See [the guide](../guides/actors.md) and [the options](#options-of-defineactor). `actor` is what `fleet.actor` returns. It also has `current` and `output` of a named handle.',
    described('defineActor'),
    described('declareActor'),
    ...methodsOf('DeclaredActor', 'declared'),
    ...methodsOf('ActorHandle', 'actor'),
    ...methodsOf('ActorReminders', 'reminders'),
    '### Statecharts',
    ...machines,
    '### The AI SDK',
    'From `conclave/ai`, which also exports `permits`: the handler that the option [`limits`](#options-of-durable) needs.',
    ...aiFunctions.map(described),
    '### In a web page',
    'From `conclave/browser`. Its calls throw a `RemoteError`, which has `code` and `isRetryable`. For a rejected request it is a `RemoteRejection`, whose `cause` has the name, code and message of the error.',
    ...browserFunctions.map(described),
    '### Servers and ledger tools',
    ...serverFunctions.map(described),
    ...objects,
  ].join('\n\n');
}

/** The setup code that all examples share. */
export function sdkStage(): string {
  const text = readFileSync(join(root, examplesFile), 'utf8');
  return /\/\/ What all examples go on from\.\n([\s\S]*?)\n\/\/ The end of it\./.exec(text)?.[1] ?? '';
}

function declarationsIn(path: string): [string, Declaration][] {
  const file = ts.createSourceFile(
    path,
    readFileSync(join(root, path), 'utf8'),
    ts.ScriptTarget.Latest,
    true,
  );
  return file.statements.flatMap((node) => {
    const isOne =
      ts.isInterfaceDeclaration(node) ||
      ts.isClassDeclaration(node) ||
      ts.isFunctionDeclaration(node) ||
      ts.isTypeAliasDeclaration(node);
    return isOne && node.name !== undefined ? [[node.name.text, node]] : [];
  });
}

/** Public members, once each. For overloads it takes the first one with a doc comment. */
function membersOf(node: Declaration, isWanted: (member: ts.Node) => boolean): [string, ts.Node][] {
  const members = new Map<string, ts.Node>();
  for (const member of declaredIn(node)) {
    const { name } = member;
    if (name === undefined || !ts.isIdentifier(name) || !isWanted(member)) continue;
    // A getter and its setter are one field, and either may have the doc comment.
    const known = members.get(name.text);
    if (known === undefined || docOf(known) === '') members.set(name.text, member);
  }
  return [...members];
}

/** Of an alias such as `Base & { … }`, these are the members between the braces. */
function declaredIn(node: Declaration): readonly (ts.TypeElement | ts.ClassElement)[] {
  if (ts.isFunctionDeclaration(node)) return [];
  if (!ts.isTypeAliasDeclaration(node)) return node.members;
  const parts: readonly ts.TypeNode[] = ts.isIntersectionTypeNode(node.type) ? node.type.types : [node.type];
  return parts.filter(ts.isTypeLiteralNode).flatMap(({ members }) => [...members]);
}

function parametersOf(node: ts.Node): string {
  if (!ts.isFunctionLike(node)) return '';
  return node.parameters
    .map(({ name, questionToken, initializer, dotDotDotToken }) => {
      const isOptional = questionToken !== undefined || initializer !== undefined;
      return `${dotDotDotToken === undefined ? '' : '...'}${name.getText()}${isOptional ? '?' : ''}`;
    })
    .join(', ');
}

function isMethod(member: ts.Node): boolean {
  return ts.isMethodDeclaration(member) || ts.isMethodSignature(member);
}

function isField(member: ts.Node): boolean {
  return (
    ts.isPropertyDeclaration(member) ||
    ts.isPropertySignature(member) ||
    ts.isGetAccessor(member) ||
    ts.isSetAccessor(member)
  );
}

function docOf(node: ts.Node): string {
  const [doc] = ts.getJSDocCommentsAndTags(node).filter(ts.isJSDoc);
  return (ts.getTextOfJSDocComment(doc?.comment) ?? '').trim();
}

function inCell(words: string): string {
  return words.replaceAll(/\s+/g, ' ').replaceAll('|', '\\|');
}

/** Maps each test's name to its unindented body. */
function examplesIn(text: string): Map<string, string> {
  const tests = text.matchAll(/^test\('([^']+)', async \(\) => \{\n([\s\S]*?)\n\}\);$/gm);
  return new Map([...tests].map(([, name = '', body = '']) => [name, body.replaceAll(/^ {2}/gm, '')]));
}
