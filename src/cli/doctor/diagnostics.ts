/**
 * Gathers the input for the checks of `conclave doctor` over one connection: replies from the broker and the fleet, and the
 * heartbeats received meanwhile. No request is retried, and each has a timeout.
 */
import { readSettings, type GivenSettings, type Settings } from '../../domain/settings/settings.ts';
import { fleetPartOf } from '../../domain/settings/stored-settings.ts';
import type { PermissionViolation } from '../../nats/connection/server-errors.ts';
import { callApi, inDomain, readOutcome, type ApiOutcome } from '../../nats/streams/jetstream-api.ts';
import type { NatsPorts } from '../../nats/ports.ts';
import { replicationOf } from '../../nats/streams/stream-check.ts';
import { streamKinds, streamTable, type StreamKind } from '../../nats/streams/stream-table.ts';
import type { DesiredStream } from '../../nats/streams/stream-config.ts';
import { connectionsSubject } from '../../nats/bus/presence.ts';
import { surveyAround, type SurveyedServer } from '../../nats/topology/server-survey.ts';
import type { RequestOutcome } from '../../ports.ts';
import { silentLog } from '../../runtime/messaging/log.ts';
import { Rejections } from '../../runtime/messaging/rejections.ts';
import { Roster, type ReceivedHeartbeat } from '../../runtime/heartbeats/roster.ts';
import { Fleet } from '../../sdk/fleet.ts';
import { Caller, type Answer } from '../../sdk/requests/caller.ts';
import { subjectsOf, type Subjects } from '../../wire/subjects.ts';
import type { AgentView, StatusView } from '../../wire/views/views.ts';

interface Failure {
  readonly failure: Error;
}
export type ValueOrFailure<T> = { readonly value: T } | Failure;

export interface Diagnostics {
  readonly ports: Pick<NatsPorts, 'bus' | 'plain' | 'clock' | 'random' | 'serverInfo'>;
  readonly subjects: Subjects;
  /** The given ones, over those that the fleet stores. */
  readonly settings: Settings;
  readonly jetstreamDomain: string | undefined;
  /** The stream configuration that an agent with the same options would require. */
  readonly desired: DesiredStream;
  /** Permission violations so far. */
  readonly refusals: readonly PermissionViolation[];
  /** The answers to `STREAM.INFO`. */
  readonly streams: Readonly<Record<StreamKind, ApiOutcome>>;
  /** The same after listening, which tells a replica that keeps up from one that does not. Only replicated streams are asked again. */
  readonly streamsLater: Diagnostics['streams'];
  readonly account: ApiOutcome;
  /** The JetStream servers of the ledger's domain that have described themselves. */
  readonly servers: readonly SurveyedServer[];
  /** The server's report on the current user, which also carries the server's time. */
  readonly user: ApiOutcome;
  /** The local wall clock when each of these replies arrived. */
  readonly wallAt: { readonly ledgerStream: number; readonly user: number };
  readonly status: Answer<StatusView> | Failure;
  readonly agents: ValueOrFailure<readonly AgentView[]>;
  /** The latest heartbeat of each incarnation that was received. */
  readonly heartbeats: readonly ReceivedHeartbeat[];
}

/** Timeout of one request. */
const QUESTION_MS = 2_000;

/** `listenMs`: how long heartbeats are listened to. */
export async function diagnose(
  ports: Diagnostics['ports'],
  of: Pick<Diagnostics, 'refusals' | 'settings' | 'jetstreamDomain' | 'desired'> & {
    readonly fleet: string;
    readonly listenMs: number;
    readonly givenSettings: GivenSettings | undefined;
  },
): Promise<Diagnostics> {
  const { fleet, listenMs, givenSettings, ...given } = of;
  const subjects = subjectsOf(fleet);
  const parts = { ports, subjects, ...given };
  const listening = listen(parts);
  const client = new Fleet(ports, fleet, { timeoutMs: QUESTION_MS });
  const send = inDomain(ports.bus.request.bind(ports.bus), of.jetstreamDomain);
  const api = (verb: string): Promise<ApiOutcome> =>
    new Promise((resolve) => callApi(send, { verb, timeoutMs: QUESTION_MS }, resolve));
  const describe = (kind: StreamKind): Promise<ApiOutcome> =>
    api(`STREAM.INFO.${streamTable[kind].name(subjects)}`);
  const ledger = await describe('ledger');
  const wallAtLedger = ports.clock.wallNow();
  const user = await ask(ports, '$SYS.REQ.USER.INFO');
  const wallAt = { ledgerStream: wallAtLedger, user: ports.clock.wallNow() };
  const [snapshots, values, account, status, agents, listed, servers] = await Promise.all([
    describe('snapshots'),
    describe('values'),
    api('INFO'),
    askStatus(parts),
    asked(client.agents()),
    asked(client.settings()),
    ledger.kind === 'answer' ? surveyAround(ports.plain.bus, ledger.body, connectionsSubject) : [],
  ]);
  const heartbeats = await listening.end(listenMs);
  const streams = { snapshots, ledger, values };
  const streamsLater = { ...streams };
  await Promise.all(
    streamKinds.map(async (kind) => {
      const info = streams[kind];
      if (info.kind === 'answer' && replicationOf(info.body).replicas > 1)
        streamsLater[kind] = await describe(kind);
    }),
  );
  await client.close();
  const stored = 'value' in listed ? listed.value.settings.filter(({ by }) => by !== null) : [];
  const ofFleet = fleetPartOf(Object.fromEntries(stored.map(({ name, value }) => [name, value])));
  const merged = readSettings({ ...ofFleet, ...givenSettings });
  return {
    ...parts,
    ...(merged.problems.length === 0 && { settings: merged.settings }),
    streams,
    streamsLater,
    account,
    servers,
    user,
    wallAt,
    status,
    agents,
    heartbeats,
  };
}

/** Also works for `$SYS` requests, whose replies have the same form as JetStream's. */
async function ask(ports: Diagnostics['ports'], subject: string): Promise<ApiOutcome> {
  return readOutcome(await request(ports, subject, QUESTION_MS));
}

/** Sends one empty request. */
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

/** Unlike `fleet.status()`, it keeps the headers of the reply, which name the causes of the reasons. */
async function askStatus({
  ports,
  subjects,
}: Pick<Diagnostics, 'ports' | 'subjects'>): Promise<Diagnostics['status']> {
  const rejections = new Rejections(ports.clock, silentLog);
  const caller = new Caller({ ports, subjects, rejections, timeoutMs: QUESTION_MS });
  const answer = await asked(caller.ask('status', {}));
  caller.close();
  return 'value' in answer ? answer.value : answer;
}

interface Listening {
  /** Waits until listening has lasted `afterMs`, then returns the latest heartbeat of each incarnation. */
  end(afterMs: number): Promise<readonly ReceivedHeartbeat[]>;
}

function listen({
  ports,
  settings,
  subjects,
}: Pick<Diagnostics, 'ports' | 'settings' | 'subjects'>): Listening {
  const { clock, bus } = ports;
  const heartbeats = new Map<string, ReceivedHeartbeat>();
  const rejections = new Rejections(clock, silentLog);
  const presumedMs = (): number => settings.heartbeatIntervalMs;
  const roster = new Roster({ clock, bus, subjects, rejections, presumedMs });
  roster.onHeartbeat((heartbeat) => heartbeats.set(`${heartbeat.id} ${heartbeat.incarnation}`, heartbeat));
  roster.listen();
  // Subscribe only to find out whether the subscription is permitted.
  const events = bus.subscribe(subjects.event('>'), () => undefined);
  return {
    async end(afterMs) {
      const leftMs = Math.max(0, afterMs - roster.listeningMs);
      await new Promise<void>((resolve) => clock.setTimeout(resolve, leftMs));
      roster.close();
      events.close();
      return [...heartbeats.values()];
    },
  };
}
