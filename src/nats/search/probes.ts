/** Asks whether the leader and the ledger can be reached through one connection. */
import { errorKinds } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import type { RequestOutcome } from '../../ports.ts';
import { leaderProbe } from '../../wire/messages/leader-probe.ts';
import {
  callApi,
  numberAt,
  objectAt,
  parseObject,
  type Json,
  type SendRequest,
} from '../streams/jetstream-api.ts';
import { isKeyRefusal } from '../../wire/messages/key-refusal.ts';

const probeTimeoutMs = 2_000;
/** The replicas of a stream answer their leader every second. */
const replicaSilenceNsMax = 2_500_000_000;
const unavailable = String(errorKinds.NO_LEADER.status);

/** A refusal counts too, unless it says that the fleet is unavailable. */
export function isServed(outcome: RequestOutcome): boolean {
  if (outcome.kind !== 'reply') return false;
  return outcome.headers['Nats-Service-Error-Code'] !== unavailable || isKeyRefusal(outcome);
}

export function reachesLeader(request: SendRequest, subject: string): Promise<boolean> {
  return new Promise((resolve) => {
    request({ ...leaderProbe, subject, timeoutMs: probeTimeoutMs }, (outcome) => {
      // Standbys answer `status` while there is no leader.
      const isOfStandby = outcome.kind === 'reply' && parseObject(outcome.data)?.['hasLeader'] === false;
      resolve(isServed(outcome) && !isOfStandby);
    });
  });
}

export function reachesLedger(request: SendRequest, stream: string): Promise<boolean> {
  return new Promise((resolve) => {
    callApi(request, { verb: `STREAM.INFO.${stream}` }, (outcome) =>
      resolve(outcome.kind === 'answer' && hasQuorum(outcome.body)),
    );
  });
}

/** A server that is cut off goes on answering as the stream's leader for many seconds, but reports that its replicas are silent. */
function hasQuorum(info: Json): boolean {
  const copies = numberAt(objectAt(info, 'config'), 'num_replicas') ?? 1;
  if (copies === 1) return true;
  const { leader = '', replicas } = objectAt(info, 'cluster');
  return leader !== '' && Array.isArray(replicas) && 1 + replicas.filter(isActive).length > copies / 2;
}

function isActive(replica: unknown): boolean {
  if (!isRecord(replica)) return false;
  const silenceNs = numberAt(replica, 'active') ?? 0;
  // The server also reports 0 for a replica that it has never heard.
  return silenceNs === 0 ? replica['current'] === true : silenceNs < replicaSilenceNsMax;
}
