/** Checks of the server itself: version, round trip, private subjects, maximum payload, fsync and clocks. */
import { duration } from '../../lib/duration.ts';
import { objectAt, type ApiOutcome } from '../../nats/streams/jetstream-api.ts';
import { isSound } from '../../nats/ledger/broker.ts';
import { isRecommendedVersion, recommendedVersions } from '../../nats/server/server-version.ts';
import type { Fsync } from '../../domain/health/durability.ts';
import type { ConnectOptions } from '../../index.ts';
import { error, ok, unknown, warning, type Finding } from './finding.ts';
import { request, type Diagnostics } from './diagnostics.ts';

/** An unsupported version never gets here: connecting rejects it. */
export function checkServer({ ports }: Diagnostics): Finding {
  const { serverInfo } = ports;
  if (serverInfo === undefined)
    return unknown(
      'server',
      'the server sent no information about itself',
      `check that it is nats-server ${recommendedVersions}`,
    );
  const { server_name: name, version, cluster } = serverInfo;
  const found = `${name}, version ${version}${cluster === undefined ? '' : `, cluster ${cluster}`}`;
  const sound = isSound(version);
  if (sound === null) return unknown('server', found, `check that it is ${recommendedVersions}`);
  if (isRecommendedVersion(version)) return ok('server', found);
  const upgrade = `upgrade to ${recommendedVersions}: with this release,`;
  if (!sound) return warning('server', found, `${upgrade} an acknowledged entry may be lost`);
  // A client cannot see the server's file system.
  const risk = 'it depends on the file system whether the newest entries survive a power cut';
  return unknown('server', found, `${upgrade} ${risk}`);
}

const ROUNDS = 5;
const ROUND_TIMEOUT_MS = 1_000;
/** Time for all servers of a cluster to report their subscribers. */
const LISTENERS_MS = 500;

/**
 * Measures the round trip with requests to an unused private subject, which the server answers with "no responders". Any other
 * result may reveal a wildcard subscriber on the private subjects.
 */
export async function checkPrivateRoot(diagnostics: Diagnostics): Promise<Finding[]> {
  const { ports, subjects, refusals } = diagnostics;
  const probe = subjects.inbox(`nobody-${ports.random.id()}` as Parameters<typeof subjects.inbox>[0]);
  const tookMs: number[] = [];
  for (let round = 0; round < ROUNDS; round += 1) {
    const sentAt = ports.clock.now();
    const { kind } = await request(ports, probe, ROUND_TIMEOUT_MS);
    if (kind !== 'noResponders') {
      const names = kind === 'timeout' ? await ports.plain.bus.listenersOf(probe, LISTENERS_MS) : [];
      return [roundTripUnknown(), intruder({ kind, refusals, probe, fleet: subjects.fleet, names })];
    }
    tookMs.push(ports.clock.now() - sentAt);
  }
  const root = ok('private subjects', `no other subscriber on _conclave.${subjects.fleet}.>`);
  return [roundTrip(Math.min(...tookMs), diagnostics), root];
}

function roundTrip(ms: number, { settings }: Diagnostics): Finding {
  const found = `${ms.toFixed(1)} ms round trip to the server`;
  if (ms < settings.probeIntervalMs / 2) return ok('round trip', found);
  const { probeIntervalMs } = settings;
  const advice = `use a closer server, or raise probeIntervalMs (${probeIntervalMs}), the time that a leader has to reply to a probe`;
  return warning('round trip', found, advice);
}

function roundTripUnknown(): Finding {
  return unknown('round trip', 'not measured', 'see `private subjects`, which the measurement uses');
}

function intruder(of: {
  readonly kind: string;
  readonly refusals: Diagnostics['refusals'];
  readonly probe: string;
  readonly fleet: string;
  readonly names: readonly string[];
}): Finding {
  const { kind, refusals, probe, fleet, names } = of;
  const check = 'private subjects';
  if (refusals.some(({ subject }) => subject === probe)) {
    return unknown(
      check,
      'these credentials may not access them',
      'run the doctor with the credentials of an agent',
    );
  }
  if (kind === 'offline')
    return error(check, 'the connection to NATS is down', 'run the doctor again when it is back');
  const who = names.length === 0 ? 'somebody' : names.map((name) => JSON.stringify(name)).join(', ');
  const found = `${who} listens on _conclave.${fleet}.>: this delays the detection of dead agents`;
  const advice =
    'stop that subscriber, or subscribe it to `conclave.>` instead; `nats server report connections --subscriptions` shows where it is';
  return error(check, found, advice);
}

export function checkPayload({ ports, settings }: Diagnostics): Finding {
  const { payloadBytesMax } = ports.plain.bus;
  const { entryBytesMax } = settings;
  const half = Math.floor(payloadBytesMax / 2);
  const names = `settings.entryBytesMax${settings.payloadBytesMax > half ? ' and settings.payloadBytesMax' : ''}`;
  const found = `max_payload is ${payloadBytesMax} bytes; entries have up to ${entryBytesMax}`;
  if (payloadBytesMax >= 2 * entryBytesMax) return ok('message size', found);
  const advice =
    `raise max_payload of the NATS server to ${2 * entryBytesMax} or more, ` +
    `or set the agents' ${names} of at most ${half}`;
  return error('message size', found, advice);
}

const syncAdvice =
  'set `sync_interval: always` in the `jetstream` block of the server configuration, or a power failure may lose acknowledged entries';

/** Only the system account can query the fsync policy, and it cannot hold a ledger. Use the configured value, or the leader's. */
export function checkSync({ status }: Diagnostics, asserted: ConnectOptions['fsync']): Finding {
  const check = 'fsync';
  const reported = 'value' in status ? status.value.durability : null;
  if (asserted !== undefined) return syncFinding(asserted, 'as the configuration asserts');
  if (reported === null || reported.fsync === 'unknown')
    return unknown(
      check,
      'the server does not tell clients how often it syncs to disk',
      `${syncAdvice}; check that \`/varz\` on its monitoring port shows \`sync_always\`, then set the key \`fsync\``,
    );
  const by =
    reported.fsyncSource === 'started'
      ? 'according to the agents that started the server'
      : 'according to the configuration of the agents';
  return syncFinding(reported.fsync, by);
}

function syncFinding(policy: Fsync['policy'], by: string): Finding {
  if (policy === 'always') return ok('fsync', `before each acknowledgement, ${by}`);
  return warning('fsync', `some time after the acknowledgement, ${by}`, syncAdvice);
}

const SKEW_MS = 1_000;

export function checkClock(diagnostics: Diagnostics): Finding {
  const time = serverTime(diagnostics);
  if (time === null)
    return unknown('clock', 'the server did not report its time', 'check that NTP runs on every machine');
  const aheadMs = time.wallAt - time.serverMs;
  if (Math.abs(aheadMs) < SKEW_MS) return ok('clock', `agrees with the server's`);
  const found = `this machine's clock is ${duration(Math.abs(aheadMs))} ${aheadMs > 0 ? 'ahead of' : 'behind'} the server's`;
  const advice =
    'correct the wrong clock (check NTP): after a cold start, fleet time comes from the first leader';
  return warning('clock', found, advice);
}

/** Ledger time continues from the last entry regardless of wall clocks, so it can differ from them for a long time. */
export function checkLedgerTime(diagnostics: Diagnostics): Finding {
  const check = 'ledger time';
  const time = serverTime(diagnostics);
  const told = diagnostics.heartbeats.flatMap(({ id, ledgerAt, heardAt }) =>
    ledgerAt === null ? [] : [{ id, ledgerAt: ledgerAt + diagnostics.ports.clock.now() - heardAt }],
  );
  const [one] = told;
  if (time === null || one === undefined)
    return unknown(
      check,
      'no agent reported it',
      'check that agents are running, and that these credentials may subscribe to heartbeats',
    );
  const times = told.map(({ ledgerAt }) => ledgerAt);
  const spreadMs = Math.max(...times) - Math.min(...times);
  if (spreadMs > SKEW_MS) {
    const slow = told.reduce((a, b) => (a.ledgerAt < b.ledgerAt ? a : b));
    const found = `the agents differ by ${duration(spreadMs)}; ${slow.id} is the furthest behind`;
    return warning(check, found, `check whether ${slow.id} is paused or starved of CPU`);
  }
  const awayMs = Math.max(...times) - time.serverMs;
  // The tolerance allows for the time spent listening to heartbeats after the server's time was read.
  if (Math.abs(awayMs) < ALLOWED_MS) return ok(check, "agrees with the server's clock, and among agents");
  const found = `is ${duration(Math.abs(awayMs))} ${awayMs > 0 ? 'ahead of' : 'behind'} the server's clock`;
  const advice =
    'no data is lost: delays, timeouts and deadlines use fleet time, but displayed times are off by this much';
  return warning(check, found, advice);
}

const ALLOWED_MS = 60_000;

interface ServerTime {
  readonly serverMs: number;
  /** The local wall clock at the same moment. */
  readonly wallAt: number;
}

function serverTime({ streams, user, wallAt }: Diagnostics): ServerTime | null {
  const reported = timeIn(user, 'server', 'time');
  if (reported !== null) return { serverMs: reported, wallAt: wallAt.user };
  const stamped = timeIn(streams.ledger, null, 'ts');
  return stamped === null ? null : { serverMs: stamped, wallAt: wallAt.ledgerStream };
}

function timeIn(outcome: ApiOutcome, part: string | null, field: string): number | null {
  if (outcome.kind !== 'answer') return null;
  const body = part === null ? outcome.body : objectAt(outcome.body, part);
  const value = body[field];
  const ms = typeof value === 'string' ? Date.parse(value) : NaN;
  return Number.isNaN(ms) ? null : ms;
}
