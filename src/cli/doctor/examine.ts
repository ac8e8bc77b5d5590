/**
 * Connects, gathers diagnostics once, then runs each check. Everything is bounded in time: requests time out after a second or
 * two, listening lasts `listenMs`, and a check that takes too long is reported as unknown.
 */
import { DEFAULT_FLEET } from '../../sdk/options/defaults.ts';
import { given } from '../../domain/base/fields.ts';
import { realClock } from '../../nats/clock.ts';
import type { PermissionViolation } from '../../nats/connection/server-errors.ts';
import { openNatsPorts } from '../../nats/ports.ts';
import { realRandom } from '../../nats/random.ts';
import type { Clock } from '../../ports.ts';
import { silentLog } from '../../runtime/messaging/log.ts';
import { addressOf } from '../../sdk/connect.ts';
import {
  connectNames,
  checkConnect,
  settingsOf,
  type ConnectOptions,
  type JoinOptions,
} from '../../sdk/fleet/options.ts';
import { subjectsOf } from '../../wire/subjects.ts';
import { within } from '../time-limit.ts';
import { checkAccount, checkSubscriptions } from './check-account.ts';
import {
  checkClock,
  checkLedgerTime,
  checkPayload,
  checkPrivateRoot,
  checkServer,
  checkSync,
} from './check-broker.ts';
import { checkAgents, checkCapacity, checkHealth, checkLeader, checkSources } from './check-fleet.ts';
import { checkJetStream, checkReplicas, checkSpace, checkStreams } from './check-jetstream.ts';
import { checkLayout } from './check-layout.ts';
import { checkLedger } from './check-ledger.ts';
import { checkOneLedger, surveyLedgers } from './check-one-ledger.ts';
import { checkPermissions } from './check-permissions.ts';
import { unknown, type Finding } from './finding.ts';
import { diagnose, type Diagnostics } from './diagnostics.ts';

export interface ExamineOptions extends ConnectOptions, Pick<JoinOptions, 'replicas' | 'ledgerBytesMax'> {
  /** How long to listen to heartbeats. Allow at least two intervals; the interval grows with the fleet. */
  readonly listenMs: number;
  /** Default: the real clock. */
  readonly clock?: Clock;
}

const READING_MS = 10_000;

/** Throws if it cannot connect. Any later failure becomes a finding. */
export async function examine(options: ExamineOptions): Promise<Finding[]> {
  checkConnect(options, {
    ...connectNames,
    listenMs: true,
    clock: true,
    replicas: true,
    ledgerBytesMax: true,
  });
  const { fleet = DEFAULT_FLEET, listenMs, clock = realClock, jetstreamDomain } = options;
  const { settings: givenSettings } = options;
  const settings = settingsOf(givenSettings);
  const { stream, ledger: subject } = subjectsOf(fleet);
  const desired = {
    stream,
    subject,
    ...given({ replicas: options.replicas, bytesMax: options.ledgerBytesMax }),
  };
  const refusals: PermissionViolation[] = [];
  const ports = await openNatsPorts({
    staysOnServer: true,
    ...addressOf(options, { role: 'doctor', id: realRandom.id(), log: silentLog }),
    mayCreate: false,
    refused: (refusal) => {
      // Only electable agents may publish there, and the check for a second ledger has other sources.
      if (refusal.subject !== subjectsOf(fleet).ledger) refusals.push(refusal);
      return 'handled';
    },
  });
  try {
    const { bus, plain, random, serverInfo } = ports;
    const parts = { bus, plain, clock, random, serverInfo };
    const [diagnostics, ledgers] = await Promise.all([
      diagnose(parts, { fleet, refusals, listenMs, settings, givenSettings, jetstreamDomain, desired }),
      surveyLedgers(parts, subjectsOf(fleet), listenMs),
    ]);
    return [...(await checksOf(diagnostics, options)), checkOneLedger(diagnostics, ledgers)];
  } finally {
    await ports.close();
  }
}

async function checksOf(diagnostics: Diagnostics, options: ConnectOptions): Promise<Finding[]> {
  const ledger = await inTime(checkLedger({ ...options, log: silentLog }, diagnostics), 'snapshots');
  const privateRoot = await inTime(checkPrivateRoot(diagnostics), 'private subjects');
  const subscriptions = await inTime(checkSubscriptions(options), 'subscriptions');
  return [
    checkServer(diagnostics),
    ...privateRoot,
    checkPayload(diagnostics),
    checkClock(diagnostics),
    checkJetStream(diagnostics),
    checkAccount(diagnostics),
    ...subscriptions,
    ...checkStreams(diagnostics),
    ...checkReplicas(diagnostics),
    ...checkSpace(diagnostics),
    checkSync(diagnostics, options.fsync),
    ...ledger,
    ...checkPermissions(diagnostics),
    checkLeader(diagnostics),
    ...checkLayout(diagnostics),
    ...checkHealth(diagnostics),
    ...checkCapacity(diagnostics),
    ...checkSources(diagnostics),
    ...checkAgents(diagnostics),
    checkLedgerTime(diagnostics),
  ];
}

async function inTime(work: Promise<Finding[]>, check: string): Promise<Finding[]> {
  const found = `no result within ${READING_MS / 1_000} s`;
  const advice = 'run the doctor closer to the server, or when the server is less busy';
  return (await within(READING_MS, work)) ?? [unknown(check, found, advice)];
}
