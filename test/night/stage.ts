/**
 * Serves a scripted fleet: its ledger is in a real stream on a private NATS server, behind a real HTTP server. This file fakes
 * the agents' heartbeats and statechart replies. There is no real leader, so writes have no effect.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { FORMAT_LATEST } from '../../src/domain/base/format-table.ts';
import type { AgentId, TaskId } from '../../src/domain/base/ids.ts';
import { isPresent, usedSlots, type Member } from '../../src/domain/base/state.ts';
import type { makeToken } from '../../src/http/access/tokens.ts';
import { startHttpServer, type HttpServer } from '../../src/index.ts';
import { openNatsPorts, type NatsPorts } from '../../src/nats/ports.ts';
import { startPrivateServer } from '../../src/nats/server/private-server.ts';
import type { LedgerConnection } from '../../src/ports.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { contentTypes, encode } from '../../src/wire/encoding/codec.ts';
import type { ChartsMessage } from '../../src/wire/views/protocol-charts.ts';
import type { Heartbeat } from '../../src/wire/messages/heartbeats.ts';
import { subjectsOf, type Subjects } from '../../src/wire/subjects.ts';
import { binary } from '../support/nats-server.ts';
import type { Story } from './perimeter.ts';

/** Accepts any ledger with its resulting state. */
export type StagedStory = Omit<Story, 'writer'> & {
  readonly writer: Pick<Story['writer'], 'entries' | 'state'>;
};

export interface StageOptions {
  /** If set, the server requires this token. Default: no authentication. */
  readonly visitor?: ReturnType<typeof makeToken>;
}

export interface Stage {
  readonly http: HttpServer;
  close(): Promise<void>;
}

/** The default heartbeat interval. */
const INTERVAL_MS = 1_000;
/** A server that has just started listening does not yet consider any agent silent. */
const LISTENED_MS = 10_000;
const APPEND_PATIENCE_MS = 30_000;
const headers = { 'Content-Type': contentTypes.json };

export async function stage(story: StagedStory, { visitor }: StageOptions = {}): Promise<Stage> {
  const nats = await startPrivateServer({ binary, syncAlways: false });
  const address = { servers: nats.url, fleet: story.fleet };
  const ports = await openNatsPorts({ ...address, role: 'stage', id: 'stage', log: silentLog });
  await store(ports, story.writer.entries);
  const http = await startHttpServer({
    ...address,
    port: 0,
    log: silentLog,
    ...(visitor === undefined ? {} : { tokens: [visitor.entry] }),
  });
  const fleet = new Fleet(ports, story);
  const heard: Heard = (id, repeat) => untilHeard(http, id, visitor?.token, repeat);
  const time = await fleet.standStill(heard);
  return {
    http,
    close: async () => {
      time.end();
      await http.close();
      await ports.close();
      await nats.stop();
    },
  };
}

/** Appends the entries as an agent would, each with its expected sequence. */
async function store({ ledger }: NatsPorts, entries: readonly Uint8Array[]): Promise<void> {
  const connection = await new Promise<LedgerConnection>((resolve, reject) => {
    ledger.connect((outcome) => {
      if (outcome.kind === 'opened') resolve(outcome.connection);
      else reject(outcome.kind === 'broken' ? outcome.error : new Error(outcome.reason));
    });
  });
  const stored = entries.map(
    (data, expectedLast) =>
      new Promise<void>((resolve, reject) => {
        connection.append({ data, expectedLast, timeoutMs: APPEND_PATIENCE_MS }, (outcome) => {
          if (outcome.kind === 'stored') resolve();
          else reject(new Error(`entry ${expectedLast + 1} of the story was not stored: ${outcome.kind}`));
        });
      }),
  );
  await Promise.all(stored);
  connection.close();
}

type Heard = (id: string, repeat?: () => void) => Promise<void>;

/** Resolves when the server has received the agent's heartbeat. */
async function untilHeard(
  { url }: HttpServer,
  id: string,
  token: string | undefined,
  repeat?: () => void,
): Promise<void> {
  const as = token === undefined ? {} : { Authorization: `Bearer ${token}` };
  for (;;) {
    const answer = await fetch(`${url}/coordination/agents/${id}`, { headers: as });
    const { heard_ms_ago: age } = (await answer.json()) as { readonly heard_ms_ago?: number | null };
    if (typeof age === 'number' && age < INTERVAL_MS) return;
    repeat?.();
    await delay(5);
  }
}

/** Fakes the scripted agents on NATS. */
class Fleet {
  readonly #ports: NatsPorts;
  readonly #story: StagedStory;
  readonly #subjects: Subjects;
  /** Sorted by silence, longest first. */
  readonly #members: readonly Member[];
  #beats = 0;

  constructor(ports: NatsPorts, story: StagedStory) {
    this.#ports = ports;
    this.#story = story;
    this.#subjects = subjectsOf(story.fleet);
    this.#members = [...story.writer.state.members.values()]
      .filter(isPresent)
      .sort((a, b) => this.#silenceOf(b) - this.#silenceOf(a));
    ports.bus.subscribe(this.#subjects.charts('*' as AgentId), (message) => {
      const id = message.subject.split('.').at(-1) as AgentId;
      message.respond(encode(this.#chartsOf(id), 'json'), headers);
    });
  }

  /** Sends each agent's last heartbeat at its scripted time, and then stops the clock. */
  async standStill(heard: Heard): Promise<{ readonly end: () => void }> {
    const flowing = performance.now.bind(performance);
    let stillAt = flowing() + LISTENED_MS;
    performance.now = () => stillAt;
    let silentMs = this.#silenceOf(this.#members[0]);
    for (const [index, member] of this.#members.entries()) {
      stillAt += silentMs - this.#silenceOf(member);
      silentMs = this.#silenceOf(member);
      const beat = (): void => this.#beat(member, this.#story.now - silentMs);
      beat();
      // A heartbeat is lost if the broker gets it before the HTTP server's subscription.
      if (index === 0) await heard(member.id, beat);
      // Wait only for the last of simultaneous heartbeats, since one connection delivers in order.
      const next = this.#members[index + 1];
      if (next === undefined || this.#silenceOf(next) !== silentMs) await heard(member.id);
    }
    stillAt += silentMs;
    return {
      end: () => {
        performance.now = flowing;
      },
    };
  }

  #silenceOf(member: Member | undefined): number {
    return (member && this.#story.heartbeats.get(member.id)?.silentMs) ?? 0;
  }

  #beat(member: Member, ledgerAt: number): void {
    const { state } = this.#story.writer;
    const { id, incarnation, profile } = member;
    const isLeader = state.leader?.id === id;
    this.#beats += 1;
    const said: Heartbeat = {
      incarnation,
      number: this.#beats,
      health: this.#story.heartbeats.get(id)?.health ?? 1,
      load: usedSlots(member) / profile.slots,
      isLoadSet: false,
      intervalMs: INTERVAL_MS,
      lagMs: 1,
      state: stateOf(member),
      electable: profile.electable,
      priority: profile.priority,
      isStandby: profile.electable,
      ledgerAt,
      term: state.term,
      format: FORMAT_LATEST,
      running: [...member.held].flatMap((task) => this.#runningOf(task)),
      reportsPending: 0,
      ...(isLeader ? { appends: { buckets: [], sumMs: 0, count: 0 } } : {}),
    };
    this.#ports.bus.publish({
      subject: this.#subjects.agent('heartbeat', id),
      data: encode(said, 'json'),
      headers,
    });
  }

  #runningOf(id: TaskId): Heartbeat['running'] {
    const task = this.#story.writer.state.tasks.get(id);
    if (task === undefined) return [];
    const share = this.#story.progress.get(task.spec.target ?? '');
    return [{ id, attempt: task.attempt, ...(share === undefined ? {} : { progress: { share, agoMs: 0 } }) }];
  }

  #chartsOf(id: AgentId): ChartsMessage {
    const told = this.#story.charts.get(id);
    const member = this.#story.writer.state.members.get(id);
    if (told !== undefined || member === undefined) return told ?? { charts: [] };
    const standing = { since: member.joinedAt, moves: [], memory: [] };
    return {
      charts: [
        { kind: 'agent', state: stateOf(member), ...standing },
        { kind: 'election', state: 'follower', ...standing },
        { kind: 'coordinator', state: 'standby', ...standing },
      ],
    };
  }
}

function stateOf(member: Member): string {
  const used = usedSlots(member);
  const name = used === 0 ? 'idle' : used < member.profile.slots ? 'busy' : 'full';
  return `online.active.${name}`;
}
