/** Which folder may import which, and where each package may be used. `tidy.ts` enforces both. */

const anything = ['actors/', 'src/', 'node:', 'npm:'];
const belowAdapters = ['src/coroutine.ts', 'src/snapshots/', 'src/sealing/'];
const belowSdk = [
  'src/domain/',
  'actors/',
  'src/ports.ts',
  'src/migrations/',
  'src/wire/',
  'src/values/',
  'src/runtime/',
];

const belowRuntime = [
  'src/domain/',
  'actors/',
  'src/ports.ts',
  'src/coroutine.ts',
  'src/migrations/',
  'src/wire/',
  'src/values/',
  'npm:xstate',
  'type:pino',
  'node:crypto',
];

/** What HTTP, MCP and the command may use of the SDK and the runtime: the typed client, the read side, and three leaf modules. */
const surface = [
  ...belowSdk.filter((prefix) => prefix !== 'src/runtime/'),
  'src/sdk/client.ts',
  'src/runtime/reads/index.ts',
  'src/sdk/options/defaults.ts',
  'src/sdk/version.ts',
  'src/runtime/messaging/log.ts',
  'node:',
];
const http = [...surface, 'src/http/', 'src/mcp/', 'npm:'];
const command = [
  ...surface,
  ...[
    'src/index.ts',
    'src/cli/',
    'src/files/',
    'src/http/',
    'src/mcp/',
    'src/nats/',
    'src/sealing/',
    'src/coroutine.ts',
    'src/simulation/',
    'npm:',
  ],
  // The public functions one by one, because loading all of src/index.ts would slow down every command.
  ...[
    'connect',
    'join',
    'ledger/replay',
    'ledger/replay-entries',
    'ledger/verify',
    'agent/signals',
    'definition/releases',
    'options/encryption-keys',
    'options/load-pino',
  ].map((name) => `src/sdk/${name}.ts`),
  // For the same reason: what handlers use, and the texts of events.
  ...['agent/attempts/running-task', 'agent/attempts/retry-later', 'reads/events/event-lines'].map(
    (name) => `src/runtime/${name}.ts`,
  ),
];

/** Rows for the folders of `root`, from the top down: each may import those after it. Folders in one list may not import each other. */
function inOrder(
  root: string,
  outside: readonly string[],
  levels: readonly (string | readonly string[])[],
): Record<string, readonly string[]> {
  const folders = levels.map((level) => [level].flat().map((folder) => `${root}${folder}/`));
  return Object.fromEntries(
    folders.flatMap((level, i) =>
      level.map((folder) => [folder, [...outside, ...folders.slice(i + 1).flat()]]),
    ),
  );
}

/** The core of the journal, and the kinds of step. They know the rules of a replay only by the interface in `replay-rule.ts`. */
const stepsCore = [
  ...belowSdk,
  'node:',
  ...['definition/', 'tasks/', 'options/'].map((name) => `src/sdk/${name}`),
  ...['journal/', 'kinds/', 'warnings/', 'steps.ts', 'continuation.ts'].map(
    (name) => `src/sdk/steps/${name}`,
  ),
];

/** What code above the SDK may use of it. It reaches the journal only through `library.ts`, and otherwise has what users have. */
const sdkForLibraries = [
  ...['definition/', 'fleet/', 'options/', 'requests/', 'tasks/'].map((name) => `src/sdk/${name}`),
  ...['library', 'steps', 'continuation'].map((name) => `src/sdk/steps/${name}.ts`),
];

const outsideSdk = [...belowSdk, 'src/nats/', 'npm:xstate', 'npm:pino', 'node:'];
/** The parts of the SDK that its four ordered folders use. */
const besideOrdered = ['agent/', 'check/', 'hooks/', 'requests/', 'steps/', 'version.ts'].map(
  (name) => `src/sdk/${name}`,
);

const domainOrder = [
  'checks',
  'fleet',
  ['health', 'census'],
  'reports',
  'placement',
  'members',
  'sources',
  'schedules',
  'messages',
  'tasks',
  'pauses',
  'limits',
  'votes',
  ['divergence', 'encryption'],
  'calls',
  ['versions', 'output', 'retention'],
  'capacity',
  'archive',
  'cold',
  ['keys', 'step-keys'],
  'workflows',
  ['answers', 'statecharts', 'incidents', 'restores', 'leadership', 'rooms'],
  ['tags', 'failure-hooks', 'hangs', 'types'],
  'formats',
  'settings',
  'values',
  'base',
];
/** `FleetState`, `LedgerEvent`, `DecisionContext` and `Feature` are assembled from the types of all features. */
const assembledTypes = ['state', 'events', 'decision', 'feature'].map((name) => `src/domain/base/${name}.ts`);

/**
 * Who may import what, as in ARCHITECTURE.md. The longest prefix that fits a file is its row; a file may always import from
 * its own folder and, except in examples, from `src/lib`. `npm:x` is a package (`npm:` any), `node:x` a builtin, `type:x` only the types of a package or folder.
 */
export const importTable: Readonly<Record<string, readonly string[]>> = {
  'src/lib/': [],
  'src/lib/chart-graph.ts': ['type:xstate'],
  'src/lib/state-paths.ts': ['type:xstate'],
  'src/lib/parse/command-line.ts': ['npm:shlex'],
  'src/lib/parse/json.ts': ['npm:lossless-json'],
  ...inOrder(
    'src/domain/',
    ['src/migrations/old-formats.ts', 'src/migrations/wait-notes.ts', 'src/migrations/error-ballots.ts'],
    domainOrder,
  ),
  'src/domain/types/announced-type.ts': ['type:src/domain/tasks/options.ts'],
  'src/domain/fleet/apply-format.ts': ['src/domain/', 'src/migrations/conversions.ts'],
  ...Object.fromEntries(assembledTypes.map((file) => [file, ['src/domain/base/', 'type:src/domain/']])),
  'src/files/': ['src/domain/', 'node:'],
  'actors/': ['src/domain/', 'npm:xstate'],
  'src/ports.ts': ['src/domain/', 'actors/'],
  'src/coroutine.ts': ['src/ports.ts'],
  'src/snapshots/': ['src/ports.ts', 'src/coroutine.ts', 'node:crypto'],
  'src/sealing/': [
    ...['domain/', 'ports.ts', 'coroutine.ts', 'wire/', 'snapshots/'].map((name) => `src/${name}`),
    'src/runtime/messaging/bus-decorator.ts',
    'node:crypto',
    'node:zlib',
  ],
  // Beside the wire, not below it: a reader may use the codec, and the codec calls readers.
  'src/migrations/': ['src/domain/', 'src/wire/'],
  'src/wire/': [
    'src/migrations/',
    'src/domain/',
    'actors/',
    'src/ports.ts',
    'npm:typebox',
    'npm:msgpackr',
    'npm:lossless-json',
    'npm:fastest-levenshtein',
    'node:buffer',
    'node:crypto',
    'node:zlib',
  ],
  'src/values/': ['src/domain/', 'src/wire/', 'node:util', 'node:zlib'],
  'src/runtime/': belowRuntime,
  ...inOrder('src/runtime/', belowRuntime, [
    'election',
    'leader',
    ['reads', 'agent'],
    'archive',
    ['ledger', 'output', 'values'],
    'heartbeats',
    'messaging',
  ]),
  'src/runtime/reads/views/cron-calendar.ts': ['src/domain/', 'npm:croner'],
  'src/nats/': [
    'src/files/',
    'src/domain/',
    'src/ports.ts',
    'src/wire/',
    ...belowAdapters,
    'npm:nats',
    'npm:pino',
    'npm:modern-tar',
    'npm:crc-32',
    'node:',
  ],
  'src/simulation/': [
    'type:src/nats/streams/',
    ...belowSdk,
    ...belowAdapters,
    'src/plain-actors/',
    ...sdkForLibraries,
    // It builds a fleet and its agents, as `joinFleet` does.
    ...['fleet.ts', 'agent/', 'steps/with-steps.ts'].map((name) => `src/sdk/${name}`),
    'npm:xstate',
    'type:pino',
    'node:crypto',
    'node:worker_threads',
  ],
  'src/sdk/': outsideSdk,
  ...inOrder('src/sdk/', [...outsideSdk, ...besideOrdered], ['fleet', 'definition', 'tasks', 'options']),
  'src/sdk/options/encryption-keys.ts': ['src/domain/', 'src/files/', 'src/sealing/keys.ts'],
  // A standby warms up with a simulated fail-over, which it loads when it needs it.
  'src/sdk/agent/warm-up.ts': ['type:src/runtime/', 'src/simulation/warm-up-script.ts', 'node:'],
  // The two rules may not import each other either.
  ...Object.fromEntries(
    ['journal', 'kinds', 'warnings', 'lenient', 'strict', 'undo'].map((folder) => [
      `src/sdk/steps/${folder}/`,
      stepsCore,
    ]),
  ),
  'src/sdk/steps/library/': stepsCore,
  'src/machines/': [...belowSdk, ...sdkForLibraries, 'npm:xstate', 'node:crypto'],
  'src/plain-actors/': [...belowSdk, ...sdkForLibraries],
  'src/ai/': [...belowSdk, ...sdkForLibraries, 'node:async_hooks', 'npm:ai'],
  'src/browser/': ['type:xstate', 'type:src/runtime/output/', 'type:src/values/stored.ts'],
  'src/eslint/': ['type:eslint', 'type:estree'],
  'src/mcp/': [...surface, 'npm:@modelcontextprotocol/server'],
  'src/http/': [...http, 'src/files/'],
  // It shows a chat as the handler and the page do.
  'src/http/routes/turns.ts': [...http, 'src/ai/question.ts', 'src/browser/transcript.ts'],
  // The worker thread loads only what rebuilds historical state.
  'src/http/past/': [...http, 'src/runtime/reads/past/'],
  // In a browser: of the project's own it takes types, the pure rules of votes, and what draws the charts when it is built.
  'src/console/': [
    'src/lib/',
    'src/domain/',
    'src/migrations/error-ballots.ts',
    'src/wire/',
    'actors/',
    'npm:',
    'node:',
  ],
  'src/cli/': command,
  // It creates the streams, before there is a leader to ask.
  'src/cli/init/': anything,
  // These two work below the client: one examines a fleet's internals, and the other imitates a leader.
  'src/cli/doctor/': anything,
  'src/cli/try-agent/': anything,
  // A backup reads the streams themselves, and replays the ledger to verify them.
  'src/cli/backup/': anything,
  'src/index.ts': ['src/', 'actors/'],
  'examples/': [
    'src/index.ts',
    'src/simulation/index.ts',
    'src/machines/index.ts',
    'src/ai/index.ts',
    'src/browser/index.ts',
    'npm:',
    'node:',
  ],
  'bench/': [
    ...anything,
    'test/support/browser.ts',
    'test/support/cluster-servers.ts',
    'test/support/free-port.ts',
    'test/support/old-release.ts',
  ],
  'test/': [...anything, 'examples/', 'bench/', 'infra/', 'vitest.config.ts'],
  'infra/': [...anything, 'test/'],
};

/** Packages that one folder of src owns, so that replacing one is changing one folder. */
export const packageHomes: Readonly<Record<string, readonly string[]>> = {
  nats: ['src/nats/'],
  msgpackr: ['src/wire/'],
  'lossless-json': ['src/wire/', 'src/lib/parse/json.ts'],
  'modern-tar': ['src/nats/backup/'],
  'crc-32': ['src/nats/backup/'],
  typebox: ['src/wire/validation/schema.ts'],
  fastify: ['src/http/'],
  '@fastify/cors': ['src/http/'],
  '@fastify/helmet': ['src/http/'],
  '@fastify/rate-limit': ['src/http/'],
  '@fastify/swagger': ['src/http/'],
  '@fastify/swagger-ui': ['src/http/'],
  '@fastify/websocket': ['src/http/'],
  jose: ['src/http/access/task-tokens.ts'],
  'prom-client': ['src/http/'],
  '@modelcontextprotocol/server': ['src/mcp/'],
  commander: ['src/cli/'],
  yaml: ['src/cli/'],
  'fastest-levenshtein': ['src/wire/validation/unknown-name.ts'],
  'string-width': ['src/cli/'],
  'cli-progress': ['src/cli/'],
  execa: ['src/cli/'],
};

/** Folders of which the rest of src may import only these parts. */
export const entryPoints: Readonly<Record<string, readonly string[]>> = {
  // Only `codec.ts` writes and reads marks.
  'src/values/': [
    'codec.ts',
    'errors/',
    'addresses.ts',
    'array-names.ts',
    'placeholders.ts',
    'standard-schema.ts',
    'kept-defaults.ts',
    'stored.ts',
    'exact-type.ts',
    'unsupported.ts',
  ],
};

/** The only files of src that may ask about an old format, besides those of src/migrations: they replay, read or check what it stored. */
export const oldFormatReaders: readonly string[] = [
  'src/domain/base/ended-tasks.ts',
  'src/domain/checks/invariants.ts',
  'src/domain/cold/core.ts',
  'src/domain/failure-hooks/outdated-hooks.ts',
  'src/domain/fleet/apply-attempt.ts',
  'src/domain/fleet/apply-manual-retry.ts',
  'src/domain/fleet/apply-task.ts',
  'src/domain/fleet/apply.ts',
  'src/domain/fleet/empty-state.ts',
  'src/domain/fleet/snapshot.ts',
  'src/domain/fleet/task-rows.ts',
  'src/domain/formats/renumbering.ts',
  'src/domain/incidents/keep-incident.ts',
  'src/domain/keys/key-lifetimes.ts',
  'src/domain/limits/limits-feature.ts',
  'src/domain/limits/lingering.ts',
  'src/domain/members/apply-member.ts',
  'src/domain/messages/messages-feature.ts',
  'src/domain/pauses/hold-feature.ts',
  'src/domain/retention/erasure-feature.ts',
  'src/domain/retention/reach.ts',
  'src/domain/schedules/apply-schedule.ts',
  'src/domain/schedules/check-schedules.ts',
  'src/domain/settings/stored-settings.ts',
  'src/domain/sources/sources-feature.ts',
  'src/domain/tasks/apply-daemon.ts',
  'src/domain/versions/apply-versions.ts',
  'src/domain/workflows/apply-relations.ts',
  'src/domain/workflows/apply-requests.ts',
  'src/domain/workflows/apply-retry.ts',
  'src/domain/workflows/apply-workflow.ts',
  'src/domain/workflows/call-window.ts',
  'src/domain/workflows/cleanup-waits.ts',
  'src/domain/workflows/history.ts',
  'src/domain/workflows/slotless.ts',
  'src/domain/workflows/start-time.ts',
  'src/domain/workflows/step-times.ts',
  'src/domain/workflows/stops.ts',
];
