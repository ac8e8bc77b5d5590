/** Checks the value stream against the ledger. A fleet that has never needed one gets a finding only if it could not have one. */
import type { FleetState } from '../../domain/base/state.ts';
import { mebibytes } from '../../domain/capacity/ledger-size.ts';
import { damageRemedy } from '../../domain/values/damage-text.ts';
import {
  lackOfCapacity,
  neededBytesOf,
  streamShares,
  type StreamFacts,
} from '../../domain/values/stream-capacity.ts';
import { isForbiddenIn } from '../../migrations/leader-texts.ts';
import { limitsOf } from '../../nats/streams/account.ts';
import { reasonOf } from '../../nats/errors.ts';
import { numberAt, objectAt } from '../../nats/streams/jetstream-api.ts';
import type { LedgerSource } from '../../runtime/reads/index.ts';
import { misconfigurationOf } from './check-jetstream.ts';
import type { Diagnostics } from './diagnostics.ts';
import { error, ok, unknown, warning, type Finding } from './finding.ts';
import { ProbeReplySchema, VALUE_HEADER, type ProbeReply } from '../../wire/messages/values.ts';
import { validatorFor } from '../../wire/validation/validator.ts';
import { coldUseText, enlargingCommand } from '../../domain/values/cold-needs.ts';

const check = 'value stream';
const PROBE_MS = 4_000;

export async function checkValues(
  source: LedgerSource,
  state: FleetState,
  diagnostics: Diagnostics,
  latestState: () => Promise<FleetState>,
): Promise<Finding[]> {
  const name = diagnostics.subjects.valueStream;
  const { obstacle, isForbidden, damage } = await probeLeader(diagnostics);
  if (obstacle !== undefined && (isForbidden ?? isForbiddenIn(obstacle)))
    return [
      (state.valueStream === null ? warning : error)(
        check,
        `the leader's role lacks ${name}, so the fleet takes no large values and keeps every task in memory: ${obstacle}`,
        "add the stream's subjects from infra/nats/permissions/electable-agent.conf to the role of every electable agent",
      ),
    ];
  // A stream that cannot be used as it is configured has its own finding.
  if (misconfigurationOf('values', diagnostics)?.verdict === 'error') return [];
  if (state.valueStream === null) return checkSpareCapacity(diagnostics);
  if (damage !== undefined) return [error(check, damage.text, damage.remedy)];
  try {
    const { stream, problems } = await source.inspectValues(state, false, latestState);
    if (stream === null || problems.length > 0)
      return [error(check, problems.join('; '), damageRemedy(diagnostics.subjects.fleet, name))];
    return [spaceFinding(name, stream, state)];
  } catch (failure) {
    return [
      unknown(
        check,
        reasonOf(failure),
        `check the configuration of ${name}, and this user's permissions for it`,
      ),
    ];
  }
}

export function spaceFinding(
  name: string,
  stream: Pick<StreamFacts, 'bytes' | 'bytesMax'>,
  state: FleetState,
): Finding {
  const [needed, { bytes, bytesMax }] = [neededBytesOf(state), stream];
  const use = `holds ${mebibytes(bytes)} of ${mebibytes(bytesMax)}; tasks need ${mebibytes(needed)}`;
  const found = state.coldTasks === 0 ? use : `${use}; ${coldUseText(state)}`;
  const load = { bytes, bytesMax, liveBytes: needed, recordBytes: 0 };
  const remedy = `enlarge it as a user with the role storage-admin: \`${enlargingCommand(name, needed, bytesMax)}\``;
  if (lackOfCapacity('payload', load, 1) !== null)
    return warning(check, `${found}; large payloads are refused`, remedy);
  return needed > streamShares.notice * bytesMax
    ? warning(check, `${found}; it is too small`, remedy)
    : ok(check, found);
}

/** Nothing is wrong with a fleet that has no large values, so this is no warning. */
function checkSpareCapacity({ account, streams, settings }: Diagnostics): Finding[] {
  if (account.kind !== 'answer' || streams.ledger.kind !== 'answer') return [];
  const replicas = numberAt(objectAt(streams.ledger.body, 'config'), 'num_replicas') ?? 1;
  if (limitsOf(account.body, replicas)?.streamsFree !== 0) return [];
  const found = `none, and the account allows no further stream, so a value has at most ${settings.payloadBytesMax} bytes`;
  return [ok(check, found)];
}

/** Only the leader knows what its own credentials allow, and what it has failed to read. Empty if it does not answer, which another check reports. */
function probeLeader({ ports, subjects }: Diagnostics): Promise<ProbeReply> {
  const probe = {
    subject: subjects.api('barrier'),
    data: new Uint8Array(0),
    headers: { [VALUE_HEADER]: 'probe' },
    timeoutMs: PROBE_MS,
  };
  return new Promise((resolve) => {
    ports.bus.request(probe, (outcome) => {
      const reply =
        outcome.kind === 'reply' ? validatorFor(ProbeReplySchema).admit(outcome.data, outcome.headers) : null;
      resolve(reply?.kind === 'ok' ? reply.value : {});
    });
  });
}
