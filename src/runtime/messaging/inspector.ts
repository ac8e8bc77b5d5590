/**
 * Exposes the live statecharts of one process:
 * - a debug log line per transition, except in the agent's `heartbeat` and `voting` regions;
 * - the latest transitions, on request at `conclave.<fleet>.charts.<id>`;
 * - while a watcher is present, a snapshot per step on `conclave.<fleet>.inspect.<id>`;
 * - XState's inspection events, to the application's `inspect` callback.
 *
 * A watcher registers on `conclave.<fleet>.inspect` and renews before its time expires. Without one, no snapshot is built.
 */
import type { AnyActorRef, InspectionEvent } from 'xstate';
import { isRegionEvent, regionsOf, withoutMainRegion } from '../../../actors/regions.ts';
import { WindowedCounter } from '../../lib/windowed-counter.ts';
import type { Clock, Incoming, Subscription } from '../../ports.ts';
import { contentTypes, encode } from '../../wire/encoding/codec.ts';
import { validatorFor } from '../../wire/validation/validator.ts';
import {
  processCharts,
  type ChartsMessage,
  type SnapshotMessage,
  type ProcessChart,
} from '../../wire/views/protocol-charts.ts';
import { WatchSchema } from '../../wire/messages/events.ts';
import { ChartRecord, nameOf } from './chart-record.ts';
import type { Inspect } from './inspect-option.ts';
import { mayAnswer } from './respond.ts';
import type { AgentDependencies } from './dependencies.ts';
import { Timeout } from './timeout.ts';

export interface InspectorOptions extends AgentDependencies {
  readonly inspect?: Inspect | undefined;
}

interface Shown {
  readonly chart: ProcessChart | 'member';
  /** The agent that the chart describes: a member, or this agent itself. */
  readonly of: string;
  readonly actor: AnyActorRef;
  readonly record: ChartRecord;
  /** Whether a state changed since the last snapshot. */
  hasMoved: boolean;
}

const WATCH_MS = 10_000;
/** Maximum snapshots per second. The next snapshot reports how many were skipped. */
const SNAPSHOTS_MAX = 200;
const validator = validatorFor(WatchSchema);
const headers = { 'Content-Type': contentTypes.json };

export class Inspector {
  readonly #options: InspectorOptions;
  readonly #shown = new Set<Shown>();
  readonly #makers = new Set<() => void>();
  readonly #subscriptions: readonly Subscription[];
  readonly #end: Timeout;
  #endsAt = 0;
  readonly #sent = new WindowedCounter({ bucketMs: 1_000, windowMs: 0, empty: () => ({ snapshots: 0 }) });
  #skipped = 0;
  #hasInspectFailed = false;

  constructor(options: InspectorOptions) {
    this.#options = options;
    this.#end = new Timeout(options.clock);
    const { bus, subjects, id } = options;
    this.#subscriptions = [
      bus.subscribe(subjects.watch, (message) => this.#asked(message)),
      bus.subscribe(subjects.charts(id), (message) => this.#answer(message)),
    ];
  }

  /** Options for `createActor`. `inspect` must be among them, because an inspector needs the event of the actor's creation. */
  actorOptions(chart: Shown['chart']): {
    clock: Clock;
    id: string;
    inspect?: (event: InspectionEvent) => void;
  } {
    const { clock, inspect } = this.#options;
    const id = `${chart}:${this.#options.id}`;
    return inspect === undefined
      ? { clock, id }
      : { clock, id, inspect: (event) => this.#forward(inspect, event) };
  }

  /** Exposes an actor until the subscription is closed. `of` is the agent that it describes, by default this one. */
  show(chart: Shown['chart'], actor: AnyActorRef, of?: string): Subscription {
    const record = new ChartRecord(actor, this.#options.clock.wallNow());
    const shown: Shown = { chart, of: of ?? this.#options.id, actor, record, hasMoved: false };
    const observing = actor.system.inspect((inspected: InspectionEvent) => {
      if (inspected.actorRef === actor) this.#observe(shown, inspected);
    });
    this.#shown.add(shown);
    return {
      close: () => {
        this.#shown.delete(shown);
        observing.unsubscribe();
      },
    };
  }

  /** Whether a watcher or an `inspect` callback is present. */
  get isWatched(): boolean {
    return this.#end.isSet || this.#options.inspect !== undefined;
  }

  /** Calls `make` when a watcher registers, before any snapshot is sent, so that lazily created charts can be created. */
  onWatch(make: () => void): Subscription {
    this.#makers.add(make);
    return { close: () => this.#makers.delete(make) };
  }

  close(): void {
    for (const each of this.#subscriptions) each.close();
    this.#stop();
  }

  /** An exception would stop the chart in the middle of a transition, so it is only logged. */
  #forward(inspect: Inspect, event: InspectionEvent): void {
    try {
      if (typeof inspect === 'function') inspect(event);
      else inspect.next?.(event);
    } catch (error) {
      if (!this.#hasInspectFailed)
        this.#options.log.warn({ err: error }, 'inspect threw; further errors are not logged');
      this.#hasInspectFailed = true;
    }
  }

  #observe(shown: Shown, inspected: InspectionEvent): void {
    if (inspected.type === '@xstate.snapshot') {
      const { type } = inspected.event;
      // Skip heartbeats and ballots that change no state.
      if (this.#end.isSet && (shown.hasMoved || !isRegionEvent(type)))
        this.#say(shown, withoutMainRegion(type), inspected.snapshot);
      shown.hasMoved = false;
      return;
    }
    if (inspected.type !== '@xstate.microstep') return;
    const { log, id, clock } = this.#options;
    const { chart, of, record } = shown;
    const { move, hasMoved } = record.hear(inspected, clock.wallNow());
    shown.hasMoved ||= hasMoved;
    if (move === null) return;
    const { from, to } = move;
    log.debug({ chart, ...(of === id ? {} : { of }), from, to }, 'transition');
  }

  /** Replies with the states of this process's own charts. */
  #answer(message: Incoming): void {
    if (!mayAnswer(message, null, this.#options)) return;
    const charts = [...this.#shown].flatMap(({ chart, record }) => {
      const kind = processCharts.find((each) => each === chart);
      return kind === undefined ? [] : [{ kind, ...record.standing() }];
    });
    const answer: ChartsMessage = { charts };
    message.respond(encode(answer, 'json'), headers);
  }

  #asked(message: Incoming): void {
    const watch = this.#options.rejections.admit(validator, message);
    if (watch === null) return;
    const { agents, forMs = WATCH_MS } = watch;
    if (agents?.includes(this.#options.id) === false) return;
    const endsAt = this.#options.clock.now() + forMs;
    if (endsAt <= this.#endsAt) return;
    this.#end.set(forMs, () => this.#stop());
    this.#endsAt = endsAt;
    for (const make of this.#makers) make();
    for (const shown of this.#shown) this.#say(shown, null, shown.actor.getSnapshot());
  }

  #say({ chart, of, record }: Shown, event: string | null, snapshot: unknown): void {
    const { bus, clock, subjects, id, incarnation } = this.#options;
    if (!this.#hasCapacity()) return;
    const skipped = this.#skipped;
    this.#skipped = 0;
    const value = regionsOf(snapshot).main;
    const state = nameOf(value);
    const at = clock.wallNow();
    const snapshotMessage: SnapshotMessage = { chart, of, incarnation, event, state, value, at, skipped };
    const regions = record.regionStates();
    bus.publish({
      subject: subjects.inspect(id),
      data: encode(regions.length === 0 ? snapshotMessage : { ...snapshotMessage, regions }, 'json'),
      headers,
    });
  }

  /** Counts one snapshot against the per-second limit, and returns whether it may be sent. */
  #hasCapacity(): boolean {
    const second = this.#sent.at(this.#options.clock.now());
    second.snapshots += 1;
    if (second.snapshots <= SNAPSHOTS_MAX) return true;
    this.#skipped += 1;
    return false;
  }

  #stop(): void {
    this.#end.clear();
    this.#endsAt = 0;
  }
}
