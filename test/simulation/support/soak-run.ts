/** Runs a steady load on a simulated fleet whose limits are scaled down, with the default grace, and measures what it takes. */
import { charts } from '../../../actors/table.ts';
import type { Entry } from '../../../src/domain/base/events.ts';
import { usedBytesOf } from '../../../src/domain/capacity/capacity.ts';
import { violations } from '../../../src/domain/checks/invariants.ts';
import { applyEntry } from '../../../src/domain/fleet/apply.ts';
import { emptyState } from '../../../src/domain/fleet/empty-state.ts';
import { ConclaveError, defaultSettings } from '../../../src/index.ts';
import { SeededRandom, simulateFleet } from '../../../src/simulation/index.ts';
import { decodeEntry } from '../../../src/wire/encoding/entry.ts';
import { soakHandlers, type SoakLoad, type Traffic } from './soak-loads.ts';

export interface SoakReport {
  readonly calls: number;
  /** The calls that were still refused after `CALL_MS`, by the text of the refusal without its numbers. */
  readonly refusals: ReadonlyMap<string, number>;
  /** The highest shares: of `keptBytesMax`, and of the stream with and without garbage. */
  readonly peaks: { memory: number; stream: number; live: number };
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

export async function soak(load: SoakLoad, hours: number): Promise<SoakReport> {
  const settings = scaledSettings();
  const simulation = simulateFleet({ seed: SEED, payloadBytesMax: 65_536, skipsIdleTime: false });
  const { stream, values } = simulation.world.ledger('default');
  const state = emptyState();
  const peaks = { memory: 0, stream: 0, live: 0 };
  const bytes = { ledger: 0, stream: 0, changed: 0 };
  let counted = 0;
  stream.consume(1, {
    hear: ({ data, sequence }) => {
      applyEntry(state, decodeEntry(data) as Entry, sequence, charts);
      bytes.ledger += data.length;
      peaks.memory = Math.max(peaks.memory, usedBytesOf(state) / settings.keptBytesMax);
      peaks.live = Math.max(peaks.live, state.liveValueBytes / settings.valueStreamBytesMax);
      const { last = 0, messages } = values.contents ?? {};
      if (last > counted) peaks.stream = Math.max(peaks.stream, values.bytes / settings.valueStreamBytesMax);
      for (; counted < last; counted += 1) bytes.stream += messages?.get(counted + 1)?.length ?? 0;
    },
    gone: () => undefined,
  });
  await simulation.joinFleet({ id: 'ada', slots: 16, tasks: soakHandlers, settings });
  const fleet = await simulation.connectFleet({ timeoutMs: CALL_MS });
  const random = new SeededRandom(SEED);
  const traffic = load({ fleet, random, divisor: DIVISOR, streamBytes: settings.valueStreamBytesMax });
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
      for (let i = 0; i < CALLS_AT_ONCE; i += 1) void call(each);
      await simulation.sleep(pauseMs);
    }
  };
  const running = Promise.all(traffic.map(keepCalling));
  await simulation.pass(hours * HOUR_MS + 2 * CALL_MS);
  await running;
  problems.push(...simulation.report().problems, ...violations(state));
  return { calls, refusals, peaks, bytes, problems };
}
