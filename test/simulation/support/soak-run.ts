/** Runs a steady load on a simulated fleet whose limits are scaled down, with the default grace, and measures what it takes. */
import { charts } from '../../../actors/table.ts';
import type { Entry } from '../../../src/domain/base/events.ts';
import { usedBytesOf } from '../../../src/domain/capacity/capacity.ts';
import { violations } from '../../../src/domain/checks/invariants.ts';
import { applyEntry } from '../../../src/domain/fleet/apply.ts';
import { emptyState } from '../../../src/domain/fleet/empty-state.ts';
import { ConclaveError, defaultSettings } from '../../../src/index.ts';
import { FleetSession } from '../../../src/sdk/fleet/session.ts';
import { GENERATED_KEY_HEADER } from '../../../src/wire/messages/headers.ts';
import { SeededRandom, simulateFleet, type Simulation } from '../../../src/simulation/index.ts';
import { decodeEntry } from '../../../src/wire/encoding/entry.ts';
import { soakHandlers, type SoakLoad, type Stage, type Traffic } from './soak-loads.ts';

/** The highest shares: of `keptBytesMax`, of `requestKeysMax`, and of the stream with and without garbage. And the most blocks. */
type Peaks = Record<'memory' | 'keys' | 'stream' | 'live' | 'blocks', number>;

export interface SoakReport {
  readonly calls: number;
  /** The calls that were still refused after `CALL_MS`, by the text of the refusal without its numbers. */
  readonly refusals: ReadonlyMap<string, number>;
  readonly peaks: Peaks;
  /** The same for each quarter of the run. */
  readonly quarters: readonly Peaks[];
  /** Bytes since the load was prepared. `stream` includes the copies of compaction. */
  readonly bytes: { ledger: number; stream: number; changed: number };
  readonly problems: readonly string[];
}

/** By how much the limits, counts and rates are divided. Beyond this, the fleet's memory would hold too few states of 10 KB. */
export const DIVISOR = 1_024;
const SEED = 1;
const HOUR_MS = 3_600_000;
const CALL_MS = 5_000;
/** Calls arrive in groups, which share entries as the calls of the full rate would within some 20 ms. */
const CALLS_AT_ONCE = 4;

function scaledSettings() {
  const scaled = [
    'valueStreamBytesMax',
    'keptBytesMax',
    'warmBytes',
    'tasksMax',
    'requestKeysMax',
    'endedTasksMax',
    'failedTasksMax',
    'endedRunsMax',
    'failedRunsMax',
  ] as const;
  return {
    ...(Object.fromEntries(
      scaled.map((name) => [name, Math.ceil(defaultSettings[name] / DIVISOR)]),
    ) as Record<(typeof scaled)[number], number>),
    entryBytesMax: 16_000,
    payloadBytesMax: 11_000,
    valueBytesMax: 100_000,
    formatDelayMs: 1,
    // A week of the usual heartbeats would take longer to simulate than the load.
    heartbeatIntervalMs: 60_000,
    probeIntervalMs: 60_000,
    leaderSilenceMs: 120_000,
    snapshotLookMs: 60_000,
  };
}

/** `skipsIdleTime` leaves out the heartbeats between calls, which take most of the time of a long and thin load. */
export async function soak(
  load: SoakLoad,
  hours: number,
  skipsIdleTime = false,
  changed: Partial<ReturnType<typeof scaledSettings>> = {},
): Promise<SoakReport> {
  const settings = { ...scaledSettings(), ...changed };
  const simulation = simulateFleet({ seed: SEED, payloadBytesMax: 65_536, skipsIdleTime });
  const { stream, values } = simulation.world.ledger('default');
  const state = emptyState();
  const noPeaks = (): Peaks => ({ memory: 0, keys: 0, stream: 0, live: 0, blocks: 0 });
  let peaks = noPeaks();
  const quarters = [peaks];
  const bytes = { ledger: 0, stream: 0, changed: 0 };
  let counted = 0;
  stream.consume(1, {
    hear: ({ data, sequence }) => {
      applyEntry(state, decodeEntry(data) as Entry, sequence, charts);
      bytes.ledger += data.length;
      peaks.memory = Math.max(peaks.memory, usedBytesOf(state) / settings.keptBytesMax);
      peaks.keys = Math.max(peaks.keys, state.keys.size / settings.requestKeysMax);
      peaks.blocks = Math.max(peaks.blocks, state.blocks.size);
      peaks.live = Math.max(peaks.live, state.liveValueBytes / settings.valueStreamBytesMax);
      const { last = 0, messages } = values.contents ?? {};
      if (last > counted) peaks.stream = Math.max(peaks.stream, values.bytes / settings.valueStreamBytesMax);
      for (; counted < last; counted += 1) bytes.stream += messages?.get(counted + 1)?.length ?? 0;
    },
    gone: () => undefined,
  });
  await simulation.joinFleet({
    id: 'ada',
    slots: 16,
    tasks: soakHandlers,
    settings,
  });
  const fleet = await simulation.connectFleet({ timeoutMs: CALL_MS });
  const random = new SeededRandom(SEED);
  const fromPage = pageServerOn(simulation);
  const traffic = load({
    fleet,
    random,
    divisor: DIVISOR,
    streamBytes: settings.valueStreamBytesMax,
    sleep: (ms) => simulation.sleep(ms),
    fromPage,
  });
  for (const each of traffic) await simulation.settled(each.prepare());
  await simulation.pass(2 * defaultSettings.coldAfterMs);
  Object.assign(bytes, { ledger: 0, stream: 0 });

  const refusals = new Map<string, number>();
  const problems: string[] = [];
  let calls = 0;
  const call = async (each: Traffic): Promise<void> => {
    calls += 1;
    try {
      const changed = await each.call();
      bytes.changed += changed;
    } catch (error) {
      if (!(error instanceof ConclaveError)) problems.push(String(error));
      else {
        const text = error.message.replaceAll(/\S*\d\S*/g, 'N');
        refusals.set(text, (refusals.get(text) ?? 0) + 1);
      }
    }
  };
  const keepCalling = async (each: Traffic): Promise<void> => {
    const pauseMs = (1_000 * CALLS_AT_ONCE) / each.callsPerSecond;
    for (let ms = pauseMs; ms <= hours * HOUR_MS; ms += pauseMs) {
      for (let i = 0; i < CALLS_AT_ONCE; i += 1) if (each.isDue?.() !== false) void call(each);
      await simulation.sleep(pauseMs);
    }
  };
  const running = Promise.all(traffic.map(keepCalling));
  for (let quarter = 1; quarter <= 4; quarter += 1) {
    if (quarter > 1) quarters.push((peaks = noPeaks()));
    await simulation.pass((hours * HOUR_MS) / 4);
  }
  await simulation.pass(2 * CALL_MS);
  await running;
  for (const each of traffic)
    await simulation
      .settled(each.check?.(hours) ?? Promise.resolve())
      .catch((error: unknown) => problems.push(String(error)));
  const highest = noPeaks();
  for (const name of Object.keys(highest) as (keyof Peaks)[])
    highest[name] = Math.max(...quarters.map((each) => each[name]));
  problems.push(...simulation.report().problems, ...violations(state));
  return { calls, refusals, peaks: highest, quarters, bytes, problems };
}

/** What has not levelled off: its peak in the last quarter is more than a tenth above that of the two quarters before. */
export function growthIn([, second, third, last]: readonly Peaks[]): string[] {
  return (['memory', 'keys', 'stream', 'live', 'blocks'] as const)
    .filter((name) => (last?.[name] ?? 0) > 1.1 * Math.max(second?.[name] ?? 0, third?.[name] ?? 0))
    .map((name) => `${name} is still growing`);
}

/** The simulation has no HTTP. This is the request that a server makes of the leader for a page. */
function pageServerOn({ world }: Simulation): Stage['fromPage'] {
  const session = new FleetSession(world.host('server').ports('default'), 'default', { timeoutMs: CALL_MS });
  const { caller, answers, random } = session;
  const headers = { [GENERATED_KEY_HEADER]: 'true' };
  return async (request) => {
    const ticket = random.id();
    await caller.call('send', { ...request, ticket, ...answers.takeDelivered() }, { headers });
    return (await answers.until({ ticket })).value;
  };
}
