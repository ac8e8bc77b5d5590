/**
 * What the checks of `conclave doctor` look at: one connection, what was asked of the broker and of the fleet over it
 * before the checks began, and what was heard meanwhile. Each question is asked once and waits for a bounded time.
 */
import type { Settings } from '../../domain/settings/settings.ts';
import type { PermissionViolation } from '../../nats/connection/complaints.ts';
import { callApi, inDomain, readOutcome, type ApiOutcome } from '../../nats/streams/jetstream-api.ts';
import type { NatsPorts } from '../../nats/ports.ts';
import { snapshotSubjectsOf } from '../../nats/ledger/snapshot-subjects.ts';
import type { StreamWish } from '../../nats/streams/stream-config.ts';
import type { RequestOutcome } from '../../ports.ts';
import { silentLog } from '../../runtime/messaging/log.ts';
import { Rejections } from '../../runtime/messaging/rejections.ts';
import { Roster, type Beat } from '../../runtime/heartbeats/roster.ts';
import { Fleet } from '../../sdk/fleet.ts';
import { subjectsOf, type Subjects } from '../../wire/subjects.ts';
import type { AgentView, StatusView } from '../../wire/views.ts';

export type ValueOrFailure<T> = { readonly value: T } | { readonly failure: Error };

export interface Diagnostics {
  readonly ports: Pick<NatsPorts, 'bus' | 'clock' | 'random' | 'serverInfo'>;
  readonly subjects: Subjects;
  readonly settings: Settings;
  readonly jetstreamDomain: string | undefined;
  /** What an agent with the same options asks of the ledger. */
  readonly wish: StreamWish;
  /** What the broker's permissions forbade so far. */
  readonly refusals: readonly PermissionViolation[];
  readonly ledgerStream: ApiOutcome;
  readonly snapshotStream: ApiOutcome;
  readonly account: ApiOutcome;
  /** What the server says of the user who is logged in, and of its own clock. */
  readonly user: ApiOutcome;
  /** Wall clock here, when the server had just said each of these. */
  readonly wallAt: { readonly ledgerStream: number; readonly user: number };
  readonly status: ValueOrFailure<StatusView>;
  readonly agents: ValueOrFailure<readonly AgentView[]>;
  /** Who was heard while we listened, by incarnation. */
  readonly beats: readonly Beat[];
}

/** How long one question waits. */
const QUESTION_MS = 2_000;

/** `listenMs`: how long heartbeats are listened to. */
export async function diagnose(
  ports: Diagnostics['ports'],
  of: Pick<Diagnostics, 'refusals' | 'settings' | 'jetstreamDomain' | 'wish'> & {
    readonly fleet: string;
    readonly listenMs: number;
  },
): Promise<Diagnostics> {
  const { fleet, listenMs, ...given } = of;
  const subjects = subjectsOf(fleet);
  const parts = { ports, subjects, ...given };
  const listening = listen(parts);
  const client = new Fleet(ports, fleet, { timeoutMs: QUESTION_MS });
  const send = inDomain(ports.bus.request.bind(ports.bus), of.jetstreamDomain);
  const api = (verb: string): Promise<ApiOutcome> =>
    new Promise((resolve) => callApi(send, { verb, timeoutMs: QUESTION_MS }, resolve));
  const ledgerStream = await api(`STREAM.INFO.${subjects.stream}`);
  const wallAtLedger = ports.clock.wallNow();
  const user = await ask(ports, '$SYS.REQ.USER.INFO');
  const wallAt = { ledgerStream: wallAtLedger, user: ports.clock.wallNow() };
  const [snapshotStream, account, status, agents] = await Promise.all([
    api(`STREAM.INFO.${snapshotSubjectsOf(fleet).stream}`),
    api('INFO'),
    asked(client.status({ timeoutMs: QUESTION_MS })),
    asked(client.agents()),
  ]);
  const beats = await listening.end(listenMs);
  await client.close();
  return { ...parts, ledgerStream, snapshotStream, account, user, wallAt, status, agents, beats };
}

/** Also of what is no JetStream: the answers have the same form. */
async function ask(ports: Diagnostics['ports'], subject: string): Promise<ApiOutcome> {
  return readOutcome(await request(ports, subject, QUESTION_MS));
}

/** One message, and what came of it. */
export function request(
  { bus }: Diagnostics['ports'],
  subject: string,
  timeoutMs: number,
): Promise<RequestOutcome> {
  return new Promise((resolve) => {
    bus.request({ subject, data: new Uint8Array(0), timeoutMs }, resolve);
  });
}

async function asked<T>(question: Promise<T>): Promise<ValueOrFailure<T>> {
  try {
    return { value: await question };
  } catch (error) {
    return { failure: error instanceof Error ? error : new Error(String(error)) };
  }
}

interface Listening {
  /** The latest beat of each incarnation that was heard, once enough time has passed since the beginning. */
  end(afterMs: number): Promise<readonly Beat[]>;
}

function listen({
  ports,
  settings,
  subjects,
}: Pick<Diagnostics, 'ports' | 'settings' | 'subjects'>): Listening {
  const { clock, bus } = ports;
  const beats = new Map<string, Beat>();
  const rejections = new Rejections(clock, silentLog);
  const presumedMs = (): number => settings.heartbeatIntervalMs;
  const roster = new Roster({ clock, bus, subjects, rejections, presumedMs });
  roster.onBeat((beat) => beats.set(`${beat.id} ${beat.incarnation}`, beat));
  roster.listen();
  // Also heard by nobody here, but a subscription that is refused is told.
  const events = bus.subscribe(subjects.event('>'), () => undefined);
  return {
    async end(afterMs) {
      const leftMs = Math.max(0, afterMs - roster.listeningMs);
      await new Promise<void>((resolve) => clock.setTimeout(resolve, leftMs));
      roster.close();
      events.close();
      return [...beats.values()];
    },
  };
}
