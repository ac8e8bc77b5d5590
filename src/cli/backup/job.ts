/** What a backup and a restore have in common: their connection, their progress and their report. */
import { SURVEY_SUBJECT } from '../../nats/topology/server-survey.ts';
import type { StreamAccess } from '../../nats/backup/stream-admin.ts';
import type { ShowBytes } from '../../nats/backup/stream-transfer.ts';
import type { RefusalHandler } from '../../nats/connection/connection.ts';
import { openNatsPorts, type NatsPorts } from '../../nats/ports.ts';
import { realRandom } from '../../nats/random.ts';
import { streamKinds } from '../../nats/streams/stream-table.ts';
import type { Log } from '../../runtime/messaging/log.ts';
import { addressOf } from '../../sdk/connect.ts';
import type { ConnectOptions } from '../../sdk/fleet/options.ts';
import type { Copies, MessageRange, MessageRanges } from './backup-folder.ts';
import { UNSEALED } from '../../domain/base/key-ids.ts';
import { Keyring } from '../../sealing/keys.ts';

export interface Steps {
  /** Announces a step, and shows its progress until it ends. */
  run<T>(title: string, work: (show: ShowBytes) => Promise<T>): Promise<T>;
  warn(warning: string): void;
}

export interface JobOptions {
  readonly connect: ConnectOptions & { readonly log: Log };
  readonly fleet: string;
  readonly timeoutMs: number;
  readonly folder: string;
  readonly steps: Steps;
}

export interface Job extends JobOptions {
  readonly access: StreamAccess;
  readonly ports: NatsPorts;
  /** A job reads the streams beneath the ports, and so opens their messages itself. */
  readonly keys: Keyring;
}

/** JetStream needs up to ten seconds to elect a leader, which should not undo a long copy. */
const TIMEOUT_MS_MIN = 15_000;

/** A restore works without these requests, and itself says what it could not check. */
const refused: RefusalHandler = ({ subject }) =>
  subject === SURVEY_SUBJECT || /\.API\.(INFO$|CONSUMER\.|STREAM\.CREATE\.)/.test(subject)
    ? 'handled'
    : 'open';

/** Connects, lets `use` do its work, and closes. */
export async function withJob<T>(options: JobOptions, use: (job: Job) => Promise<T>): Promise<T> {
  const { connect } = options;
  const timeoutMs = Math.max(options.timeoutMs, TIMEOUT_MS_MIN);
  const address = addressOf(connect, { role: 'client', id: realRandom.id(), log: connect.log });
  const ports = await openNatsPorts({ ...address, mayCreate: false, staysOnServer: true, refused });
  const { jetstreamDomain, inboxPrefix } = connect;
  try {
    return await use({
      ...options,
      ports,
      keys: address.keys ?? new Keyring(UNSEALED),
      access: { bus: ports.plain.bus, jetstreamDomain, inboxPrefix, timeoutMs },
    });
  } finally {
    await ports.close();
  }
}

/** What both commands print with --json. */
export interface BackupReport {
  readonly fleet: string;
  readonly dir: string;
  /** When the backup began, in Unix milliseconds. */
  readonly backupAt: number;
  readonly streams: readonly (MessageRange & {
    readonly name: string;
    /** The size of its dump. */
    readonly bytes: number;
    readonly replicas: number;
  })[];
}

export function reportOf(
  { fleet, folder }: JobOptions,
  { at, copies, ranges }: { readonly at: number; readonly copies: Copies; readonly ranges: MessageRanges },
): BackupReport {
  const streams = streamKinds.flatMap((kind) => {
    const [copy, range] = [copies[kind], ranges[kind]];
    if (copy === undefined || range === undefined) return [];
    const { name, num_replicas: replicas } = copy.description.config;
    return [{ name: String(name), ...range, bytes: copy.bytes, replicas: Number(replicas) }];
  });
  return { fleet, dir: folder, backupAt: at, streams };
}
