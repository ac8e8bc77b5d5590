/** Checks that JetStream is available, and the state of the fleet's streams. */
import { LEDGER_MISSING_REMEDY } from '../../domain/health/ledger-fault-text.ts';
import { LEDGER_BYTES_DEFAULT, LEDGER_BYTES_MIN, mebibytes } from '../../domain/capacity/ledger-size.ts';
import { lacksOf, missingReplicas } from '../../domain/health/replicas.ts';
import { limitsOf } from '../../nats/streams/account.ts';
import { isFault, numberAt, objectAt, whyNot, type Json } from '../../nats/streams/jetstream-api.ts';
import { replicationOf, streamFaultOf } from '../../nats/streams/stream-check.ts';
import { replicaSetOf } from '../../nats/streams/stream-replicas.ts';
import { streamKinds, streamTable, type StreamKind } from '../../nats/streams/stream-table.ts';
import { isSuperseded, supersededError } from '../../nats/topology/superseded.ts';
import { error, ok, unknown, warning, type Finding } from './finding.ts';
import type { Diagnostics } from './diagnostics.ts';
import { sumOf } from '../../lib/sum.ts';
import { REPLICAS_DEFAULT } from '../../nats/streams/stream-plan.ts';
import { canPlace } from '../../nats/topology/server-survey.ts';
import { REPLICAS_KEY } from '../../nats/streams/stream-config.ts';

export function checkJetStream({ account, ports, jetstreamDomain }: Diagnostics): Finding {
  const check = 'JetStream';
  if (account.kind === 'answer')
    return ok(check, jetstreamDomain === undefined ? 'is on' : `is on in domain ${jetstreamDomain}`);
  if (jetstreamDomain !== undefined && account.kind === 'noResponders') {
    const advice = 'check the key nats.jetstreamDomain, and that the leaf node is connected to its hub';
    return error(check, `does not reply in domain ${jetstreamDomain}`, advice);
  }
  if (jetstreamDomain === undefined && isOff({ account, ports })) {
    const where = ports.serverInfo?.jetstream === true ? 'for this account' : 'on this server';
    const advice =
      "on a leaf node, set the key nats.jetstreamDomain to the hub's domain; on any other server, start it with " +
      '`nats-server -js`, or add `jetstream {}` to its configuration and `jetstream: enabled` to the account; ' +
      "if it was on, see the server's log for a full disk";
    return error(check, `is off ${where}`, advice);
  }
  return unknown(
    check,
    whyNot(account),
    `let these credentials publish to \`${apiOf(jetstreamDomain)}.INFO\``,
  );
}

function apiOf(domain: string | undefined): string {
  return domain === undefined ? '$JS.API' : `$JS.${domain}.API`;
}

/** If a config reload disabled JetStream, API requests get no reply, but the server's INFO shows it. */
function isOff({ account, ports }: Pick<Diagnostics, 'account' | 'ports'>): boolean {
  if (account.kind === 'fault') return account.fault === 'noJetStream';
  if (account.kind === 'noAnswer') return account.isSilent === true && ports.serverInfo?.jetstream !== true;
  return account.kind === 'noResponders';
}

/** One finding for each stream. For the value stream, which a fleet may lack, it reports only faults, and leaves the rest to `checkValues`. */
export function checkStreams(diagnostics: Diagnostics): Finding[] {
  const findings: Record<StreamKind, Finding | null> = {
    ledger: checkLedgerStream(diagnostics),
    snapshots: checkSnapshotStream(diagnostics),
    values: misconfigurationOf('values', diagnostics),
  };
  return Object.values(findings).filter((each) => each !== null);
}

/** Null if the stream is configured correctly, or was not described. */
export function misconfigurationOf(kind: StreamKind, diagnostics: Diagnostics): Finding | null {
  const { streams, subjects, desired } = diagnostics;
  const info = streams[kind];
  if (info.kind !== 'answer') return null;
  const { title, name } = streamTable[kind];
  if (isSuperseded(objectAt(info.body, 'config')))
    return error(title, `${name(subjects)} was superseded`, supersededError(name(subjects)).message);
  const ledger = streams.ledger.kind === 'answer' ? replicationOf(streams.ledger.body) : null;
  const fault = streamFaultOf(kind, info.body, { subjects, desired, ledger });
  return fault && (fault.isTolerated ? warning : error)(title, fault.found, fault.remedy);
}

function checkLedgerStream(diagnostics: Diagnostics): Finding {
  const { streams, status, desired } = diagnostics;
  const hasLed = 'value' in status && status.value.term > 0;
  const isGone = isFault(streams.ledger, 'streamMissing') && hasLed;
  return isGone ? gone(desired.stream) : checkStream('ledger', diagnostics);
}

function checkSnapshotStream(diagnostics: Diagnostics): Finding {
  const { streams, subjects } = diagnostics;
  const stream = subjects.snapshotStream;
  const finding = checkStream('snapshots', diagnostics);
  if (streams.ledger.kind !== 'answer') return finding;
  if (isFault(streams.snapshots, 'streamMissing'))
    return notCreatedYet(stream, replicationOf(streams.ledger.body).replicas, diagnostics);
  if (finding.verdict !== 'ok' || streams.snapshots.kind !== 'answer') return finding;
  const bytesMaxOf = (info: Json): number => numberAt(objectAt(info, 'config'), 'max_bytes') ?? 0;
  const bytesMax = bytesMaxOf(streams.snapshots.body);
  const needed = Math.min(bytesMaxOf(streams.ledger.body), LEDGER_BYTES_DEFAULT);
  if (bytesMax >= needed) return finding;
  return warning(
    finding.check,
    `${stream} holds ${mebibytes(bytesMax)}, less than the ledger: snapshots of a large backlog may not fit`,
    `raise its max_bytes to ${needed} with \`nats stream edit ${stream}\`, after raising the account's storage limit if necessary`,
  );
}

/** Checks that a missing snapshot stream could be created. */
function notCreatedYet(stream: string, replicas: number, { account }: Diagnostics): Finding {
  const check = 'snapshot stream';
  const found = `${stream} does not exist`;
  if (account.kind !== 'answer')
    return unknown(check, `${found} yet, and whether it would fit is not known`, 'see `JetStream`');
  const limits = limitsOf(account.body, replicas);
  const stuck = `${found} and cannot be created, so the ledger will fill up`;
  if (limits === null) return error(check, stuck, 'see `account limits`');
  if (limits.streamsFree < 1)
    return error(check, stuck, "raise the account's max_streams, or delete an unused stream");
  if (Math.min(limits.bytesFree, limits.streamBytesMax) < LEDGER_BYTES_MIN)
    return error(
      check,
      stuck,
      "raise the account's storage limit to twice the ledger's max_bytes, or delete unused streams",
    );
  return ok(check, `${found} yet; the first snapshot creates it`);
}

function gone(stream: string): Finding {
  return error(
    'ledger stream',
    `${stream} is missing, and the running agents have worked with it`,
    LEDGER_MISSING_REMEDY,
  );
}

function checkStream(kind: StreamKind, diagnostics: Diagnostics): Finding {
  const { streams, subjects, jetstreamDomain } = diagnostics;
  const [outcome, check, stream] = [streams[kind], streamTable[kind].title, streamTable[kind].name(subjects)];
  if (isFault(outcome, 'streamMissing'))
    return unknown(
      check,
      `${stream} does not exist: this fleet is new, or has lost its data`,
      `if it is new, run \`conclave init\` or start an electable agent; otherwise ${LEDGER_MISSING_REMEDY}`,
    );
  if (outcome.kind !== 'answer') {
    const advice = `see \`JetStream\`; these credentials need to publish to \`${apiOf(jetstreamDomain)}.STREAM.INFO.${stream}\``;
    return unknown(check, whyNot(outcome), advice);
  }
  return misconfigurationOf(kind, diagnostics) ?? ok(check, `${stream} is configured correctly`);
}

/** Judges by the leader's rule, but without its minute of patience. */
export function checkReplicas(diagnostics: Diagnostics): Finding[] {
  const { streams, streamsLater, subjects } = diagnostics;
  if (streams.ledger.kind !== 'answer') return [];
  const described = streamKinds.flatMap((kind) => {
    const stream = streamTable[kind].name(subjects);
    const earlier = replicaSetOf(stream, streams[kind]);
    const set = replicaSetOf(stream, streamsLater[kind]) ?? earlier;
    return set === null || set.wanted === 0 ? [] : { ...set, lacks: lacksOf(set, earlier ?? set) };
  });
  const missing = missingReplicas(described.filter(({ lacks }) => lacks.length > 0));
  const verdict = described.every(({ hasLeader }) => hasLeader) ? warning : error;
  if (missing !== null) return [verdict('replicas', missing.text, missing.remedy)];
  const isUndescribed = (kind: StreamKind): boolean =>
    streams[kind].kind === 'answer' &&
    !described.some(({ stream }) => stream === streamTable[kind].name(subjects));
  if (streamKinds.some(isUndescribed))
    return [unknown('replicas', "a stream's leader did not reply", 'run the doctor again')];
  const count = Math.min(...described.map(({ wanted }) => wanted));
  if (count > 1) return [ok('replicas', `${count}, all current`)];
  if (replicationOf(streams.ledger.body).replicas === 1)
    return [checkSingleReplica(streams.ledger.body, diagnostics)];
  return [
    warning(
      'replicas',
      '1 for some streams, so the fleet is as safe as one disk',
      'see the result for each stream',
    ),
  ];
}

/** Usage that triggers a warning, well before the ledger starts rejecting submits. */
const CROWDED_SHARE = 0.6;

export function checkSpace({ streams, settings }: Diagnostics): Finding[] {
  if (streams.ledger.kind !== 'answer') return [];
  const { body } = streams.ledger;
  const bytes = numberAt(objectAt(body, 'state'), 'bytes') ?? 0;
  const bytesMax = numberAt(objectAt(body, 'config'), 'max_bytes') ?? -1;
  if (bytesMax <= 0) return [];
  const share = bytes / bytesMax;
  const found = `${Math.floor(share * 100)} % of ${bytesMax} bytes`;
  const advice =
    'check that an electable agent is running and can save snapshots (they shorten the ledger), or raise max_bytes of the ledger and the snapshot stream with `nats stream edit`';
  if (share >= settings.ledgerFullShare)
    return [error('ledger space', `${found}: submits and proposals are refused`, advice)];
  return [share >= CROWDED_SHARE ? warning('ledger space', found, advice) : ok('ledger space', found)];
}

/** An error if the ledger's cluster and the account allow three replicas, and nobody has chosen one. */
function checkSingleReplica(
  ledger: Json,
  { desired, servers, account, streams, subjects }: Diagnostics,
): Finding {
  const found = '1: the ledger is as safe as one disk';
  const config = objectAt(ledger, 'config');
  const { cluster } = replicationOf(ledger);
  const isChosen = desired.replicas === 1 || objectAt(config, 'metadata')[REPLICAS_KEY] === '1';
  if (isChosen || cluster === undefined) return ok('replicas', found);
  const existing = streamKinds.flatMap((kind) => {
    const info = streams[kind];
    if (info.kind !== 'answer') return [];
    return {
      name: streamTable[kind].name(subjects),
      bytes: numberAt(objectAt(info.body, 'config'), 'max_bytes') ?? 0,
    };
  });
  const allowedBytes =
    account.kind === 'answer' ? (limitsOf(account.body, REPLICAS_DEFAULT)?.bytesMax ?? 0) : Infinity;
  const isPossible =
    canPlace(REPLICAS_DEFAULT, { ...objectAt(config, 'placement'), cluster }, servers) &&
    sumOf(existing, ({ bytes }) => bytes) <= allowedBytes;
  if (!isPossible) return ok('replicas', found);
  const edits = existing.map(({ name }) => `\`nats stream edit ${name} --replicas=3\``).join(', ');
  return error(
    'replicas',
    `${found}, although its cluster could hold 3`,
    `run ${edits}; or accept one with agent.replicas=1`,
  );
}
