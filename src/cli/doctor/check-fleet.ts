/** Checks of the fleet: its leader, health and agents. */
import { duration } from '../../lib/duration.ts';
import { numberAt, objectAt } from '../../nats/streams/jetstream-api.ts';
import { ConclaveError } from '../../domain/base/errors.ts';
import { findingTable, isCause } from '../../runtime/reads/findings/table.ts';
import { causesIn, hasCause, ledgerFaultIn, type StatusReply } from '../../wire/messages/status-causes.ts';
import type { ReceivedHeartbeat } from '../../runtime/heartbeats/roster.ts';
import { checkJetStream } from './check-jetstream.ts';
import { error, GIVE_KEYS, ok, unknown, warning, type Finding } from './finding.ts';
import type { Diagnostics } from './diagnostics.ts';
import { fullestOf, fullFleet, useText } from '../../domain/capacity/fullness.ts';

/** The advice for a reason whose cause this release does not know. */
const SEE_GUIDE = 'see "Health" in docs/guides/monitor.md';
const START_ONE = 'start an electable agent: `conclave agent --id …`, without --no-electable';

export function checkLeader(diagnostics: Diagnostics): Finding {
  const { status, subjects } = diagnostics;
  const isOff = checkJetStream(diagnostics).verdict === 'error';
  const start = isOff ? 'see `JetStream`: no agent can lead without it' : START_ONE;
  if ('failure' in status) {
    const { failure } = status;
    if (failure instanceof ConclaveError && failure.code === 'FORBIDDEN')
      return error('leader', failure.message, 'see `permissions`');
    if (failure instanceof ConclaveError && failure.code === 'NO_KEY')
      return error('leader', failure.message, GIVE_KEYS);
    const isSilent = failure instanceof ConclaveError && failure.code === 'TIMEOUT';
    const advice = isSilent
      ? 'see `permissions`; if they are correct, the leader is frozen or overloaded: check its log'
      : start;
    return error('leader', failure.message, advice);
  }
  const { value: view } = status;
  const found = `fleet ${subjects.fleet} has no leader`;
  const fault = view.hasLeader ? null : ledgerFaultIn(status);
  if (fault !== null) return error('leader', `${found}: ${fault}`, findingTable.ledger_unusable.advice);
  if (!view.hasLeader) return error('leader', found, start);
  return ok('leader', `${view.leader ?? ''}, term ${view.term}, for ${duration(view.sinceMs ?? 0)}`);
}

/** Reports the fleet's own health verdict, which includes tasks that no agent can take. */
export function checkHealth({ status }: Diagnostics): Finding[] {
  if ('failure' in status) return [];
  const { health, reasons } = status.value;
  if (health === 'healthy') return [ok('health', health)];
  const found = `${health}: ${reasons.join('; ')}`;
  const advice = adviceFor(status);
  return [health === 'degraded' ? warning('health', found, advice) : error('health', found, advice)];
}

export function checkCapacity({ status, subjects, streams: { ledger } }: Diagnostics): Finding[] {
  const capacity = 'failure' in status ? undefined : status.value.capacity;
  const fullest = capacity && fullestOf(capacity);
  if (capacity === undefined || fullest === undefined) return [];
  const bytesMax =
    ledger.kind === 'answer' ? (numberAt(objectAt(ledger.body, 'config'), 'max_bytes') ?? 0) : 0;
  const problem = fullFleet(subjects.fleet, capacity, bytesMax > 0 ? bytesMax : undefined);
  return [
    problem === null ? ok('capacity', useText(fullest)) : warning('capacity', problem.text, problem.remedy),
  ];
}

/** Only a source's agent may read its stream, so these are that agent's findings. */
export function checkSources({ status }: Diagnostics): Finding[] {
  const { sources = [] } = 'failure' in status ? {} : status.value;
  return sources.flatMap(({ name, warnings = [] }) =>
    warnings.map(({ text, remedy }) => warning('sources', `${name}: ${text}`, remedy)),
  );
}

function adviceFor(status: StatusReply): string {
  // The other reasons may be consequences of this one, and restarting agents would not help.
  if (hasCause(status, 'ledger_unusable')) return findingTable.ledger_unusable.advice;
  const advice = causesIn(status).flatMap((cause) =>
    isCause(cause) ? (findingTable[cause].advice ?? []) : SEE_GUIDE,
  );
  return advice.length === 0 ? 'each reason says how to fix it' : [...new Set(advice)].join('; ');
}

export function checkAgents(diagnostics: Diagnostics): Finding[] {
  const { agents, heartbeats, settings } = diagnostics;
  if ('failure' in agents) return [];
  const findings = [
    ...duplicates(heartbeats),
    ...laggards(heartbeats, settings.probeIntervalMs),
    ...unheard(diagnostics),
  ];
  if (findings.length > 0) return findings;
  const present = agents.value.filter(({ state }) => state !== 'left' && state !== 'dead');
  if (present.length === 0)
    return [warning('agents', 'there are none', 'start some: `conclave agent --help`')];
  return [ok('agents', `${present.length} present, all heartbeats on time`)];
}

function duplicates(heartbeats: readonly ReceivedHeartbeat[]): Finding[] {
  const byId = new Map<string, number>();
  for (const { id } of heartbeats) byId.set(id, (byId.get(id) ?? 0) + 1);
  return [...byId]
    .filter(([, lives]) => lives > 1)
    .map(([id, lives]) =>
      error(
        'agents',
        `${lives} processes send heartbeats as ${id}`,
        'give each process an id of its own; if one was just replaced, run the doctor again',
      ),
    );
}

/** `lagMsMax` is the time that standbys give a leader to answer a probe. */
function laggards(heartbeats: readonly ReceivedHeartbeat[], lagMsMax: number): Finding[] {
  return heartbeats
    .filter(({ lagMs }) => lagMs > lagMsMax)
    .map(({ id, lagMs }) =>
      warning(
        'agents',
        `the event loop of ${id} was blocked for ${duration(lagMs)}`,
        'move CPU-heavy work out of its handlers into worker threads or programs, or give it more CPU',
      ),
    );
}

function unheard({ agents, heartbeats, refusals }: Diagnostics): Finding[] {
  if ('failure' in agents) return [];
  if (refusals.some(({ subject }) => subject.includes('.agent.heartbeat.')))
    return [unknown('agents', 'no heartbeats were received', 'see `permissions`')];
  const heard = new Set(heartbeats.map(({ id }) => String(id)));
  return agents.value
    .filter(({ id, state }) => state !== 'left' && state !== 'dead' && !heard.has(id))
    .map(({ id, state }) =>
      warning(
        'agents',
        `${id} is ${state}, and sent no heartbeat during the check`,
        'check whether its process is frozen or disconnected; it will soon be declared dead',
      ),
    );
}
