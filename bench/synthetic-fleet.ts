/**
 * A synthetic fleet on a real NATS server: this process writes its ledger, snapshots and heartbeats. Readers see a real fleet,
 * but it accepts no requests.
 */
import { FORMAT_LATEST } from '../src/domain/base/format-table.ts';
import type { AgentId } from '../src/domain/base/ids.ts';
import { intervalFor } from '../src/domain/settings/pace.ts';
import { settingsFrom } from '../src/domain/settings/settings.ts';
import type { FleetState } from '../src/domain/base/state.ts';
import { openNatsPorts, type NatsPorts } from '../src/nats/ports.ts';
import type { LedgerConnection } from '../src/ports.ts';
import { silentLog } from '../src/runtime/messaging/log.ts';
import { answer } from '../src/runtime/messaging/respond.ts';
import { encode } from '../src/wire/encoding/codec.ts';
import type { Heartbeat } from '../src/wire/messages/heartbeats.ts';
import type { InboxReply } from '../src/wire/messages/work.ts';
import { subjectsOf } from '../src/wire/subjects.ts';
import { incarnation, SyntheticHistory, type FleetShape } from './synthetic-history.ts';

export interface SyntheticFleetOptions extends FleetShape {
  readonly servers: string;
  readonly fleet: string;
}

const BEATS_EVERY_MS = 100;
const UNANSWERED_MAX = 50;

export class SyntheticFleet {
  readonly #options: SyntheticFleetOptions;
  readonly #ports: NatsPorts;
  readonly #connection: LedgerConnection;
  readonly #invented: SyntheticHistory;
  /** Appends that were unacknowledged at the last check. */
  readonly #unanswered: Promise<void>[] = [];
  #beats = 0;
  #beating: ReturnType<typeof setInterval> | undefined;

  private constructor(options: SyntheticFleetOptions, ports: NatsPorts, connection: LedgerConnection) {
    this.#options = options;
    this.#ports = ports;
    this.#connection = connection;
    this.#invented = new SyntheticHistory(options, (data, sequence) => {
      this.#append(data, sequence);
    });
  }

  /** Resolves when all agents have joined and the tasks match the requested shape. */
  static async start(options: SyntheticFleetOptions): Promise<SyntheticFleet> {
    const { servers, fleet } = options;
    const ports = await openNatsPorts({ servers, fleet, role: 'bench', id: 'writer', log: silentLog });
    const connection = await new Promise<LedgerConnection>((resolve, reject) => {
      ports.ledger.connect((opened) => {
        if (opened.kind === 'opened') resolve(opened.connection);
        else reject(opened.kind === 'broken' ? opened.error : new Error(opened.reason));
      });
    });
    const written = new SyntheticFleet(options, ports, connection);
    await written.#stored();
    return written;
  }

  /** The state after the last entry. Do not modify it. */
  get state(): FleetState {
    return this.#invented.state;
  }

  /** Writes one entry; see `SyntheticHistory`. */
  async work(tasks: number, at = Date.now()): Promise<void> {
    this.#invented.work(tasks, at);
    if (this.#unanswered.length > UNANSWERED_MAX) await this.#stored();
  }

  /** Saves a snapshot of the state after the last entry. */
  async save(): Promise<void> {
    await this.#stored();
    const snapshot = this.#invented.snapshot();
    await new Promise<void>((resolve, reject) => {
      this.#connection.snapshots.saveSnapshot(snapshot, (outcome) => {
        if (outcome.kind === 'saved') resolve();
        else reject(new Error(`the snapshot is not saved: ${outcome.kind}`));
      });
    });
  }

  /** Starts heartbeats at the interval that a leader would order, and answers probes, for all but `silent` agents. */
  beat({ silent = 0 }: { readonly silent?: number } = {}): void {
    const { heartbeatsPerSecondMax, heartbeatIntervalMs } = settingsFrom({});
    const [leader, ...others] = Array.from(this.state.members.keys());
    const order = { agents: others.length, presentMs: heartbeatIntervalMs };
    const intervalMs = intervalFor(order, { heartbeatsPerSecondMax, heartbeatIntervalMs });
    const loud = others.slice(silent);
    const atOnce = Math.ceil((loud.length * BEATS_EVERY_MS) / intervalMs);
    for (const each of loud) {
      this.#say(each, { intervalMs });
      this.#answer(each);
    }
    let next = 0;
    this.#beating = setInterval(() => {
      const appends = { buckets: [], sumMs: 0, count: 0 };
      if (leader !== undefined) this.#say(leader, { intervalMs: heartbeatIntervalMs, appends });
      for (let i = 0; i < atOnce; i += 1) {
        const agent = loud[next % loud.length];
        next += 1;
        if (agent !== undefined) this.#say(agent, { intervalMs });
      }
    }, BEATS_EVERY_MS);
  }

  async close(): Promise<void> {
    clearInterval(this.#beating);
    await this.#stored();
    this.#connection.close();
    await this.#ports.close();
  }

  async #stored(): Promise<void> {
    await Promise.all(this.#unanswered.splice(0));
  }

  /** The broker stores appends in order, so the next need not wait for the acknowledgement. */
  #append(data: Uint8Array, sequence: number): void {
    const stored = new Promise<void>((resolve, reject) => {
      this.#connection.append({ data, expectedLast: sequence - 1, timeoutMs: 10_000 }, (outcome) => {
        if (outcome.kind === 'stored') resolve();
        else reject(new Error(`entry ${sequence} is not stored: ${outcome.kind}`));
      });
    });
    this.#unanswered.push(stored);
  }

  #answer(id: AgentId): void {
    const position = { term: 1, sequence: this.state.sequence };
    this.#ports.bus.subscribe(subjectsOf(this.#options.fleet).inbox(id), (message) => {
      answer(message, { incarnation, isLeading: false, ...position } satisfies InboxReply, position);
    });
  }

  #say(id: AgentId, of: Pick<Heartbeat, 'intervalMs' | 'appends'>): void {
    this.#beats += 1;
    const beat: Heartbeat = {
      incarnation,
      number: this.#beats,
      health: 1,
      load: 0.75,
      isLoadSet: false,
      lagMs: 0,
      state: 'busy',
      electable: true,
      priority: 0,
      isStandby: false,
      ledgerAt: Date.now(),
      term: 1,
      format: FORMAT_LATEST,
      running: [],
      reportsPending: 0,
      ...of,
    };
    const subject = subjectsOf(this.#options.fleet).agent('heartbeat', id);
    this.#ports.bus.publish({ subject, data: encode(beat, 'json') });
  }
}
