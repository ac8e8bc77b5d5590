/**
 * Checks, without changing anything, that the target of a restore can take a backup:
 *
 * 1. The server's release reads the dumps, and takes their largest message.
 * 2. Enough servers run for the replicas and the placement.
 * 3. The account and the server have space. The fleet's own streams count as free, since they are deleted before a restore.
 *
 * What the servers would certainly refuse is thrown. Everything else is returned as a finding.
 */
import { ConclaveError, type ErrorCode } from '../../domain/base/errors.ts';
import { byteSize } from '../../lib/byte-size.ts';
import { sumOf } from '../../lib/sum.ts';
import { canReserve } from '../../nats/backup/storage-probe.ts';
import {
  canPlace,
  surveyServers,
  SURVEY_SUBJECT,
  type SurveyedServer,
} from '../../nats/topology/server-survey.ts';
import { ask, describeStream, type StreamDescription } from '../../nats/backup/stream-admin.ts';
import { formatOf } from '../../nats/backup/stream-dump.ts';
import type { ServerInfo } from '../../nats/connection/client.ts';
import { isAtLeast } from '../../nats/server/server-version.ts';
import { hasStreams } from '../../nats/streams/stream-plan.ts';
import { limitsOf } from '../../nats/streams/account.ts';
import { objectAt, whyNot, type Json } from '../../nats/streams/jetstream-api.ts';
import type { StreamPlacement } from '../../nats/streams/stream-config.ts';
import { streamNamesOf } from '../../nats/streams/stream-table.ts';
import { subjectsOf } from '../../wire/subjects.ts';
import type { Copies } from './backup-folder.ts';
import type { Job } from './job.ts';
import { NoCapacity } from '../../nats/backup/no-capacity.ts';

export interface TargetReport {
  /** The fleet's streams that the target has now. */
  readonly existing: readonly string[];
  /** Why a restore would probably fail. The evidence is indirect, such as the silence of a server. */
  readonly doubts: readonly string[];
  /** What could not be checked, as noun phrases. */
  readonly unchecked: readonly string[];
}

interface Finding {
  readonly doubt?: string;
  readonly unchecked?: string;
}

interface Target {
  readonly job: Job;
  /** The connected server, unless the streams go to the JetStream of others. */
  readonly server: ServerInfo | null;
  /** The oldest release of nats-server that reads the dumps. */
  readonly floor: string;
  readonly wanted: readonly StreamDescription[];
  readonly existing: readonly StreamDescription[];
}

const firstReaders = { tar: '2.10.0', messages: '2.15.0' } as const;

/** `copies` have the configurations with which they are to be restored. */
export async function checkTarget(
  job: Job,
  { copies, messageBytesMax = 0 }: { readonly copies: Copies; readonly messageBytesMax?: number },
): Promise<TargetReport> {
  const { ports, access, fleet } = job;
  const elsewhere = await ports.checkLedgerDomain();
  if (elsewhere !== null) throw elsewhere;
  const info = ports.serverInfo;
  const formats = await Promise.all(Object.values(copies).map(({ path }) => formatOf(path)));
  const found = await Promise.all(
    streamNamesOf(subjectsOf(fleet)).map((name) => describeStream(access, name)),
  );
  const target: Target = {
    job,
    server: info !== undefined && hasStreams(info, access.jetstreamDomain) ? info : null,
    floor: formats.includes('messages') ? firstReaders.messages : firstReaders.tar,
    wanted: Object.values(copies).map(({ description }) => description),
    existing: found.filter((description) => description !== null),
  };
  const findings = [
    ...checkRelease(target, messageBytesMax),
    ...(await checkServers(target)),
    ...(await checkAccount(target)),
    ...(await checkStore(target)),
    {
      unchecked: `the free disk space of the servers: a replica needs ${byteSize(sumOf(target.wanted, storedBy))}`,
    },
    { unchecked: 'whether these credentials have every permission of the role storage-admin' },
  ];
  return {
    existing: target.existing.map(nameOf),
    doubts: findings.flatMap(({ doubt }) => doubt ?? []),
    unchecked: findings.flatMap(({ unchecked }) => unchecked ?? []),
  };
}

export function refusal(reason: string, code: ErrorCode = 'CONFLICT'): ConclaveError {
  return new ConclaveError(code, `${reason}; nothing was changed`);
}

function noCapacity(reason: string): NoCapacity {
  return new NoCapacity(refusal(reason));
}

function checkRelease({ job, server, floor }: Target, messageBytesMax: number): Finding[] {
  if (server === null)
    return [
      {
        unchecked: `the release and max_payload of the servers behind this one: the backup needs nats-server ${floor} or newer`,
      },
    ];
  if (!isAtLeast({ version: server.version, floor }))
    throw refusal(
      `this backup needs nats-server ${floor} or newer, like the one that it was taken from, and this one has ${server.version}`,
      'NATS_TOO_OLD',
    );
  // The connection's limit may be that of the user or the account, while a restore is held to that of the server.
  const { payloadBytesMax } = job.access.bus;
  if (messageBytesMax <= payloadBytesMax) return [];
  return [
    {
      doubt: `the backup has a message of ${messageBytesMax} bytes, and max_payload is ${payloadBytesMax}: raise it`,
    },
  ];
}

const SURVEY_MS = 5_000;

async function checkServers({ job, server, floor, wanted }: Target): Promise<Finding[]> {
  const replicas = Math.max(...wanted.map(replicasOf));
  if (server !== null && server.cluster === undefined) {
    if (replicas === 1) return [];
    throw refusal(
      `the streams would have ${replicas} replicas, and this server is not part of a cluster: use --replicas 1`,
    );
  }
  const unplacedOn = (servers: readonly SurveyedServer[]): StreamDescription | undefined => {
    const readers = servers.filter(({ version }) => isAtLeast({ version, floor }));
    return wanted.find((stream) => !canPlace(replicasOf(stream), placementOf(stream), readers));
  };
  const domain = job.access.jetstreamDomain ?? server?.domain;
  const servers = await surveyServers(job.access.bus, {
    subject: SURVEY_SUBJECT,
    domain,
    timeoutMs: SURVEY_MS,
    areEnough: (heard) => unplacedOn(heard) === undefined,
  });
  if (servers.length === 0)
    return [
      {
        unchecked: `the number, releases and tags of the servers: ${SURVEY_SUBJECT} is forbidden or does not reach them`,
      },
    ];
  const unplaced = unplacedOn(servers);
  if (unplaced === undefined) return [];
  const { cluster, tags = [] } = placementOf(unplaced);
  const needs = [
    `nats-server ${floor} or newer`,
    ...(cluster === undefined ? [] : [`the cluster ${cluster}`]),
    ...tags.map((tag) => `the tag ${tag}`),
  ];
  const heard = servers.map(({ name, version }) => `${name} (${version})`).sort();
  const doubt =
    `too few servers are suitable for stream ${nameOf(unplaced)}: it needs ${replicasOf(unplaced)} with ${needs.join(' and ')}, and these ` +
    `answered: ${heard.join(', ')}. Start the others, or use --replicas, --ledger-cluster, --ledger-tag or --no-placement`;
  return [{ doubt }];
}

async function checkAccount(target: Target): Promise<Finding[]> {
  const account = await ask(target.job.access, 'INFO');
  if (account.kind !== 'answer') return [{ unchecked: `the account's limits: ${whyNot(account)}` }];
  const counts = new Set(target.wanted.map(replicasOf));
  return [...counts].flatMap((replicas) => checkLimits(target, account.body, replicas));
}

/** Checks the limits on streams with this number of replicas. As in `AccountLimits`, bytes are those of one replica. */
function checkLimits(target: Target, account: Json, replicas: number): Finding[] {
  const limits = limitsOf(account, replicas);
  if (limits === null)
    throw noCapacity(
      `the account has no JetStream tier for ${replicas} replicas: set --replicas to a number that the account allows`,
    );
  const isCounted = (stream: StreamDescription): boolean =>
    limits.tier === null || replicasOf(stream) === replicas;
  const [wanted, freed] = [target.wanted.filter(isCounted), target.existing.filter(isCounted)];
  const total = (streams: readonly StreamDescription[], bytesOf: typeof storedBy): number =>
    sumOf(streams, (stream) => bytesOf(stream) * replicasOf(stream)) / replicas;
  const remedy = 'raise the storage limits of the account';

  const streamsFree = limits.streamsFree + freed.length;
  if (wanted.length > streamsFree)
    throw noCapacity(
      `the backup has ${wanted.length} streams, and the account has capacity for ${streamsFree}: raise its max_streams`,
    );
  const tooLarge = wanted.find((stream) => reservedBy(stream) > limits.streamBytesMax);
  if (tooLarge !== undefined)
    throw noCapacity(
      `stream ${nameOf(tooLarge)} reserves ${byteSize(reservedBy(tooLarge))}, and the account allows ${byteSize(limits.streamBytesMax)} for each: ${remedy}`,
    );
  // Without tiers, the limit counts every replica, but the server reports each reservation once.
  const share = limits.tier === null ? replicas : 1;
  const reservedByOthers = Math.max(0, limits.bytesReserved - sumOf(freed, reservedBy) / share);
  const [reserved, capacity] = [total(wanted, reservedBy), Math.max(0, limits.bytesMax - reservedByOthers)];
  if (reserved > capacity)
    throw noCapacity(
      `the streams reserve ${byteSize(reserved)} for each replica, and the account has capacity for ${byteSize(capacity)}: ${remedy}`,
    );
  // The usage that a cluster reports can be some seconds old.
  const used = limits.bytesUsed - total(freed, storedBy) + total(wanted, storedBy);
  if (used > limits.bytesMax)
    return [
      {
        doubt: `the account would hold ${byteSize(used)}, and may hold ${byteSize(limits.bytesMax)}: ${remedy}`,
      },
    ];
  const isExact = limits.tier !== null || limits.bytesMax === Infinity || reservedByOthers === 0;
  return isExact ? [] : [{ unchecked: "what further replicas of the account's other streams reserve" }];
}

async function checkStore({ job, wanted, existing }: Target): Promise<Finding[]> {
  const reserved = sumOf(wanted, reservedBy);
  const added = reserved - sumOf(existing, reservedBy);
  const hasCapacity = await canReserve(job.access, subjectsOf(job.fleet).stream, Math.max(1, added));
  if (hasCapacity === null)
    return [{ unchecked: `the max_file_store of the servers: a replica reserves ${byteSize(reserved)}` }];
  if (hasCapacity || added <= 0) return [];
  throw refusal(
    `the streams reserve ${byteSize(reserved)}, and the server has no capacity for that: raise its max_file_store`,
  );
}

function nameOf({ config }: StreamDescription): string {
  return String(config['name']);
}

function replicasOf({ config }: StreamDescription): number {
  return Number(config['num_replicas']);
}

function placementOf({ config }: StreamDescription): StreamPlacement {
  return objectAt(config, 'placement');
}

/** A stream without a size limit has -1, and reserves nothing. */
function reservedBy({ config }: StreamDescription): number {
  return Math.max(0, Number(config['max_bytes']));
}

function storedBy({ state }: StreamDescription): number {
  return Number(state['bytes']);
}
