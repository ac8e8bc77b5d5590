/**
 * Every test file is in one of four sets. `make test` runs the quick set, `make test-long` the long one, and `.ci/run` both.
 * `make test-release` runs the files that are listed here: the waiting set, which mostly waits, beside the release set. The other files
 * are quick or long. `times.tsv` decides both choices, and `make test-times` records it. An unlisted file without a row counts as quick.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const testSets = ['quick', 'long', 'release', 'waiting'] as const;
export type TestSet = (typeof testSets)[number];

interface ReleaseGroup {
  /** The file of this group that `.ci/run` keeps. */
  readonly inCi: string;
  /** A path that ends with a slash stands for every other test file in that folder. */
  readonly files: readonly string[];
}

/** To move a file to `make test-release`, add its path to a group. */
export const releaseGroups: Readonly<Record<string, ReleaseGroup>> = {
  'the installed package': {
    inCi: 'test/package/loaded-code.test.ts',
    files: ['test/package/'],
  },
  'spawned commands and examples': {
    inCi: 'test/integration/surfaces.test.ts',
    files: [
      'test/archive/operations.test.ts',
      'test/http/command.test.ts',
      'test/integration/backup.test.ts',
      'test/integration/cli-agent.test.ts',
      'test/integration/cli-config.test.ts',
      'test/integration/cli-consistency.test.ts',
      'test/integration/cli-conventions.test.ts',
      'test/integration/cli-errors.test.ts',
      'test/integration/cli-terminal.test.ts',
      'test/integration/cli-up-server.test.ts',
      'test/integration/cli-up.test.ts',
      'test/integration/demo.test.ts',
      'test/integration/doctor.test.ts',
      'test/integration/examples.test.ts',
      'test/integration/guide-examples.test.ts',
      'test/integration/mcp.test.ts',
      'test/integration/signals.test.ts',
      'test/integration/try-agent.test.ts',
      'test/sealing/command.test.ts',
      'test/sources/example.test.ts',
    ],
  },
  browsers: {
    inCi: 'test/e2e/task-panel.test.ts',
    files: ['test/e2e/'],
  },
  'other programs, and other versions of dependencies': {
    inCi: 'test/integration/client-v3.test.ts',
    files: [
      'test/ai/differential.test.ts',
      'test/ai/other-versions.test.ts',
      'test/ai/providers.test.ts',
      'test/ai/recipes.test.ts',
      'test/values/temporal-polyfills.test.ts',
      'test/integration/xstate-versions.test.ts',
      'test/hooks/sentry.test.ts',
      'test/http/interoperability.test.ts',
      'test/integration/mcp-inspector.test.ts',
      'test/integration/nats-command.test.ts',
      'test/integration/old-server.test.ts',
      'test/integration/python-agent.test.ts',
      'test/integration/releases.test.ts',
      'test/sources/outbox.test.ts',
      'test/sources/stream-kinds.test.ts',
      'test/values/libraries.test.ts',
    ],
  },
  'the previous release': {
    inCi: 'test/previous/rolling-actors.test.ts',
    files: ['test/previous/'],
  },
  'old stores, and raising them to the lowest format': {
    inCi: 'test/migrations/histories.test.ts',
    files: [
      'test/migrations/floor.test.ts',
      ...[3, 4, 5, 6, 7, 8, 9].map((minor) => `test/migrations/store-0-${minor}.test.ts`),
    ],
  },
  'limits and scale': {
    inCi: 'test/integration/oversized.test.ts',
    files: [
      'test/archive/keys.test.ts',
      'test/archive/reach.test.ts',
      'test/integration/doctor-limits.test.ts',
      'test/integration/limited-connections.test.ts',
      'test/integration/limited-storage.test.ts',
      'test/integration/mcp-limits.test.ts',
      'test/limits/',
      'test/plain-actors/backlog.test.ts',
      'test/simulation/capacity/full-fleet.test.ts',
      'test/simulation/capacity/overfilled-fleet.test.ts',
      'test/simulation/cold/cold-tasks.test.ts',
      'test/simulation/cold/plentiful-memory.test.ts',
      'test/simulation/cold/stored-logs.test.ts',
      'test/simulation/fleet/large-fleets.test.ts',
      'test/simulation/fleet/soak.test.ts',
      'test/simulation/keys/call-keys.test.ts',
      'test/simulation/placement/daemon-month.test.ts',
      'test/workflows/wide-fan-out.test.ts',
    ],
  },
  'deployment files': {
    inCi: 'test/infra/kubernetes.test.ts',
    files: [
      'test/infra/admission.test.ts',
      'test/infra/agent-health.test.ts',
      'test/infra/agent-options.test.ts',
      'test/infra/application.test.ts',
      'test/infra/backup-guides.test.ts',
      'test/infra/encrypted-backup.test.ts',
      'test/infra/encryption.test.ts',
      'test/infra/image.test.ts',
      'test/infra/lost-region.test.ts',
      'test/infra/ledger-layout.test.ts',
      'test/infra/nats-servers.test.ts',
      'test/infra/near-ledger.test.ts',
      'test/infra/one-ledger.test.ts',
      'test/infra/quick-pings.test.ts',
      'test/infra/replace-server.test.ts',
      'test/infra/secured.test.ts',
      'test/infra/slow-links.test.ts',
      'test/infra/two-regions.test.ts',
      'test/restores/restored-replicas.test.ts',
    ],
  },
  'faults one by one': {
    inCi: 'test/integration/leader-kills.test.ts',
    files: [
      'test/chaos/scenarios/delayed-appends.test.ts',
      'test/chaos/scenarios/frozen-standby.test.ts',
      'test/hooks/failure-causes.test.ts',
      'test/integration/broken-stream.test.ts',
      'test/integration/faults.test.ts',
      'test/links/given-servers.test.ts',
      'test/links/near-leader.test.ts',
      'test/links/partitions.test.ts',
      'test/links/server-search.test.ts',
      'test/restores/bank.test.ts',
      'test/restores/slow-transfers.test.ts',
      'test/restores/survivors.test.ts',
      'test/simulation/leadership/near-ledger.test.ts',
      'test/simulation/placement/broken-agents.test.ts',
      'test/simulation/placement/full-fleets.test.ts',
      'test/sources/cluster.test.ts',
      'test/sources/mirrors.test.ts',
      // It removes each transition of the protocol's charts in turn.
      'test/simulation/fleet/chart-edges.test.ts',
    ],
  },
};

/**
 * In seconds. `cpu` includes the file's own imports, and the processes that it starts.
 * `wall` is stretched by the files that ran beside it.
 */
export interface FileTime {
  readonly cpu: number;
  readonly wall: number;
}

export const TIMES_FILE = join(import.meta.dirname, 'times.tsv');

/** The most that a quick file takes. */
const QUICK: FileTime = { cpu: 0.7, wall: 4 };

/** A file mostly waits if it takes this many times its CPU time. Sharing the cores alone gives a factor of up to three. */
const WAITING_FACTOR = 5;

/** A file that tests each main feature on a real nats-server. `make test` runs these whatever they take. */
export const onRealServer: Readonly<Record<string, string>> = {
  'elections, votes and tasks by capability': 'test/integration/fleet.test.ts',
  'fail-over after a kill': 'test/integration/wildcard-subscriber.test.ts',
  workflows: 'test/integration/steps.test.ts',
  'machines, schedules, limits, large values, cold tasks and output': 'test/integration/features.test.ts',
  'the HTTP API, metrics, the command and MCP': 'test/integration/surfaces.test.ts',
  'discovery for the nats command': 'test/integration/discovery.test.ts',
};

/** These check the whole source, so almost any change can fail them. `make test` runs them too. */
const overviews = ['test/archive/addresses.test.ts', 'test/tidy.test.ts'];

/** The cheapest files of features that would otherwise have no quick test. */
const samples = [
  'test/eslint/linters.test.ts',
  'test/http/sign-in.test.ts',
  'test/pages/recipes.test.ts',
  'test/restores/nightly-backup.test.ts',
  'test/simulation/plain-actors/rooms.test.ts',
];

/** Every task passes through the scheduler, so `make test` runs all of its tests. */
const SCHEDULER = 'test/unit/placement/';

/** By path from the repository's root. */
export function recordedTimes(): Map<string, FileTime> {
  const [, ...rows] = readFileSync(TIMES_FILE, 'utf8').trim().split('\n');
  return new Map(
    rows.map((row) => {
      const [file = '', cpu, wall] = row.split('\t');
      return [file, { cpu: Number(cpu), wall: Number(wall) }];
    }),
  );
}

/** Whether `path`, which may be a folder, stands for `file`. */
export function covers(path: string, file: string): boolean {
  return path.endsWith('/') ? file.startsWith(path) : file === path;
}

export function setOf(file: string, time: FileTime | undefined): TestSet {
  const isForRelease = ({ inCi, files }: ReleaseGroup): boolean =>
    file !== inCi && files.some((path) => covers(path, file));
  if (Object.values(releaseGroups).some(isForRelease))
    return time !== undefined && time.wall > WAITING_FACTOR * time.cpu ? 'waiting' : 'release';
  const alwaysQuick = [...Object.values(onRealServer), ...overviews, ...samples, SCHEDULER];
  if (time === undefined || alwaysQuick.some((path) => covers(path, file))) return 'quick';
  return time.cpu > QUICK.cpu || time.wall > QUICK.wall ? 'long' : 'quick';
}

/** By path from the repository's root. */
export function filesOf(set: TestSet): string[] {
  const times = recordedTimes();
  return ['test', 'examples']
    .flatMap((folder) =>
      readdirSync(join(import.meta.dirname, '..', folder), { recursive: true, encoding: 'utf8' }).map(
        (path) => `${folder}/${path}`,
      ),
    )
    .filter((file) => file.endsWith('.test.ts') && setOf(file, times.get(file)) === set);
}
