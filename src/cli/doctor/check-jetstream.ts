/** Checks that JetStream is available, and the state of the ledger and its snapshots. */
import { JETSTREAM_SILENT } from '../../domain/health/ledger-fault-text.ts';
import { LEDGER_BYTES_DEFAULT, LEDGER_BYTES_MIN, mebibytes } from '../../domain/capacity/ledger-size.ts';
import { limitsOf } from '../../nats/streams/account.ts';
import {
  isFault,
  numberAt,
  objectAt,
  whyNot,
  type ApiOutcome,
  type Json,
} from '../../nats/streams/jetstream-api.ts';
import { snapshotSubjectsOf } from '../../nats/ledger/snapshot-subjects.ts';
import { mismatchRemedy, streamMismatch, type DesiredStream } from '../../nats/streams/stream-config.ts';
import { error, ok, unknown, warning, type Finding } from './finding.ts';
import type { Diagnostics } from './diagnostics.ts';

export function checkJetStream({ account, ports, jetstreamDomain }: Diagnostics): Finding {
  const check = 'JetStream';
  if (account.kind === 'answer')
    return ok(check, jetstreamDomain === undefined ? 'is on' : `is on in domain ${jetstreamDomain}`);
  if (jetstreamDomain !== undefined && account.kind === 'noResponders') {
    const advice = 'check the key nats.jetstreamDomain, and that the leaf node is connected to its hub';
    return error(check, `does not answer in domain ${jetstreamDomain}`, advice);
  }
  if (jetstreamDomain === undefined && isOff({ account, ports })) {
    const where = ports.serverInfo?.jetstream === true ? 'for this account' : 'on this server';
    const advice =
      "on a leaf node, set the key nats.jetstreamDomain to the hub's domain; on any other server, start it with " +
      '`nats-server -js`, or add `jetstream {}` to its configuration and `jetstream: enabled` to the account';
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
  if (account.kind === 'noAnswer')
    return account.reason === JETSTREAM_SILENT && ports.serverInfo?.jetstream !== true;
  return account.kind === 'noResponders';
}

/** Always one finding for the ledger and one for the snapshot stream. */
export function checkStreams(diagnostics: Diagnostics): Finding[] {
  const { ledgerStream, status, desired } = diagnostics;
  const hasLed = 'value' in status && status.value.term > 0;
  const ledger =
    isFault(ledgerStream, 'streamMissing') && hasLed
      ? gone(desired.stream)
      : checkStream('ledger stream', ledgerStream, desired, diagnostics);
  return [ledger, checkSnapshotStream(diagnostics)];
}

function checkSnapshotStream(diagnostics: Diagnostics): Finding {
  const check = 'snapshot stream';
  const { ledgerStream, snapshotStream, subjects } = diagnostics;
  const { stream, all: subject } = snapshotSubjectsOf(subjects.fleet);
  if (ledgerStream.kind !== 'answer')
    return checkStream(check, snapshotStream, { stream, subject }, diagnostics);
  const ledger = objectAt(ledgerStream.body, 'config');
  const replicas = numberAt(ledger, 'num_replicas') ?? 1;
  if (isFault(snapshotStream, 'streamMissing')) return notCreatedYet(stream, replicas, diagnostics);
  const finding = checkStream(check, snapshotStream, { stream, subject, replicas }, diagnostics);
  if (finding.verdict !== 'ok' || snapshotStream.kind !== 'answer') return finding;
  const bytesMax = numberAt(objectAt(snapshotStream.body, 'config'), 'max_bytes') ?? 0;
  const needed = Math.min(numberAt(ledger, 'max_bytes') ?? 0, LEDGER_BYTES_DEFAULT);
  if (bytesMax >= needed) return finding;
  return warning(
    check,
    `${stream} holds ${mebibytes(bytesMax)}, less than the ledger: snapshots of a large backlog may not fit`,
    `raise its max_bytes to ${needed} with \`nats stream edit ${stream}\`, after raising the account's storage limit if necessary`,
  );
}

/** Checks that a missing snapshot stream could be created. Earlier releases create it only when they save the first snapshot. */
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
    `${stream} was deleted after the running agents had read it`,
    "restore it from a backup; or stop every agent, delete the fleet's snapshot stream too, and start them again for a new ledger",
  );
}

function checkStream(
  check: string,
  outcome: ApiOutcome,
  desired: DesiredStream,
  { jetstreamDomain }: Diagnostics,
): Finding {
  if (isFault(outcome, 'streamMissing'))
    return unknown(
      check,
      `${desired.stream} does not exist: this fleet has never had a leader`,
      'start an electable agent',
    );
  if (outcome.kind !== 'answer') {
    const advice = `see \`JetStream\`; these credentials need to publish to \`${apiOf(jetstreamDomain)}.STREAM.INFO.${desired.stream}\``;
    return unknown(check, whyNot(outcome), advice);
  }
  const mismatch = streamMismatch(objectAt(outcome.body, 'config'), desired);
  if (mismatch === null) return ok(check, `${desired.stream} is configured correctly`);
  const found = mismatch.fields.map(({ field, message }) => `${field} ${message}`).join('; ');
  return error(check, found, mismatchRemedy(desired.stream, mismatch.fields));
}

export function checkReplicas({ ledgerStream }: Diagnostics): Finding[] {
  if (ledgerStream.kind !== 'answer') return [];
  const { body } = ledgerStream;
  const count = numberAt(objectAt(body, 'config'), 'num_replicas') ?? 1;
  if (count === 1) return [ok('replicas', '1: the ledger is as safe as one disk')];
  const cluster = objectAt(body, 'cluster');
  const others = Array.isArray(cluster['replicas']) ? (cluster['replicas'] as readonly Json[]) : [];
  const behind = others.filter((each) => each['current'] !== true || each['offline'] === true);
  if (typeof cluster['leader'] !== 'string' || cluster['leader'] === '') {
    const advice = 'check that a majority of its servers are running: `nats server report jetstream`';
    return [error('replicas', `${count}, and none of them leads: nothing can be written`, advice)];
  }
  if (behind.length === 0) return [ok('replicas', `${count}, all current`)];
  const names = behind.map(
    (each) =>
      `${String(each['name'])} (${each['offline'] === true ? 'offline' : `${numberAt(each, 'lag') ?? 0} behind`})`,
  );
  const found = `${count}, of which ${names.join(', ')}`;
  return [warning('replicas', found, 'check why these servers lag: `nats server report jetstream`')];
}

/** Usage that triggers a warning, well before the ledger starts rejecting submits. */
const CROWDED_SHARE = 0.6;

export function checkSpace({ ledgerStream, settings }: Diagnostics): Finding[] {
  if (ledgerStream.kind !== 'answer') return [];
  const { body } = ledgerStream;
  const bytes = numberAt(objectAt(body, 'state'), 'bytes') ?? 0;
  const bytesMax = numberAt(objectAt(body, 'config'), 'max_bytes') ?? -1;
  if (bytesMax <= 0) return [];
  const share = bytes / bytesMax;
  const found = `${Math.floor(share * 100)} % of ${bytesMax} bytes`;
  const advice =
    'check that an electable agent is running and can save snapshots (they shorten the ledger), or raise max_bytes of both streams with `nats stream edit`';
  if (share >= settings.ledgerFullShare)
    return [error('ledger space', `${found}: submits and proposals are refused`, advice)];
  return [share >= CROWDED_SHARE ? warning('ledger space', found, advice) : ok('ledger space', found)];
}
