/**
 * Three ways to feed the same actors, in turns: a source, a client's one-way calls, and a consumer that keeps the order by taking one
 * message at a time. A turn's messages are in the stream before it begins, and it ends when the actors have run them all.
 */
import type { Fleet } from 'conclave';
import { AckPolicy, connect, type JetStreamClient } from 'nats';
import { setTimeout as delay } from 'node:timers/promises';
import { startConclave, type ConclaveOptions } from '../contestants/conclave.ts';
import { PATIENCE_MS } from '../contestants/contestant.ts';
import { callEach, INSTANCES, UNDER_WAY } from '../contestants/durable.ts';
import { meter, meterOf, SOURCE, streamNames } from '../contestants/source-types.ts';
import type { DurablePace } from './durable-turns.ts';
import { inTurns } from './figures.ts';
import { atLeast, findingOf, type Finding } from './finding.ts';

const CALLS = `a client with ${UNDER_WAY} one-way calls in flight`;
const CONSUMER = 'a consumer with `max_ack_pending: 1`';
const DURABLE_NAME = 'ordered';
/** A turn has one message for each actor per this much of `turnMs`. The consumer is slow, so its turn has only one. */
const LAP_MS = 200;
const POLL_MS = 20;
/** The idle time, in turns. At full length it exceeds the minute after which a source may store a position without effects. */
const IDLE_TURNS = 35;

export async function sourceOf(
  options: ConclaveOptions & { readonly servers: string },
  { rounds, turnMs }: DurablePace,
): Promise<Finding[]> {
  const connection = await connect({ servers: options.servers });
  const { streams, consumers } = await connection.jetstreamManager({ timeout: PATIENCE_MS });
  for (const name of Object.values(streamNames)) await streams.add({ name, subjects: [`${name}.*`] });
  await consumers.add(streamNames.consumer, {
    durable_name: DURABLE_NAME,
    ack_policy: AckPolicy.Explicit,
    max_ack_pending: 1,
  });
  const ours = await startConclave({ ...options, hasSource: true });
  const feeder = new Feeder(ours.fleet, connection.jetstream({ timeout: PATIENCE_MS }));

  // Actors move to the value stream some time after their last call, so the idle source is measured before there are any.
  const idleMs = IDLE_TURNS * turnMs;
  const entries = await feeder.entriesWithin(idleMs);
  const laps = Math.ceil(turnMs / LAP_MS);
  const rates = await inTurns(
    rounds,
    new Map([
      [SOURCE, () => feeder.bySource(laps)],
      [CALLS, () => feeder.byCalls(laps)],
      [CONSUMER, () => feeder.byConsumer()],
    ]),
  );
  await feeder.check();
  await ours.close();
  await connection.close();

  const beside = (name: string, ratio: number): Finding =>
    findingOf({
      measure: `a source feeds ${INSTANCES} actors`,
      unit: 'messages/s',
      ours: rates.get(SOURCE) ?? [],
      rival: { name, values: rates.get(name) ?? [] },
      target: atLeast(ratio),
    });
  const idle = findingOf({
    measure: `a source on an idle stream, for ${idleMs / 1_000} s`,
    unit: 'entries',
    ours: [entries],
    target: { of: 'ours', is: 'at most', value: 0 },
  });
  return [beside(CALLS, 0.8), beside(CONSUMER, 3), idle];
}

/** A lap gives each actor its next number. The methods that feed return messages per second. */
class Feeder {
  readonly #fleet: Fleet;
  readonly #js: JetStreamClient;
  #laps = 0;
  /** The last sequence of the source's stream. */
  #published = 0;

  constructor(fleet: Fleet, js: JetStreamClient) {
    this.#fleet = fleet;
    this.#js = js;
  }

  async entriesWithin(ms: number): Promise<number> {
    await this.#untilRead();
    const { sequence } = await this.#fleet.status();
    await delay(ms);
    return (await this.#fleet.status()).sequence - sequence;
  }

  async bySource(laps: number): Promise<number> {
    await this.#fleet.pause(`type:${SOURCE}`);
    await this.#publish(streamNames.source, laps);
    // A paused attempt tries again only every two seconds. This replaces it with a task that starts at the resume.
    await this.#fleet.seekSource(SOURCE, this.#published + 1);
    this.#published += laps * INSTANCES;
    return this.#rateOf(laps, async () => {
      await this.#fleet.resume(`type:${SOURCE}`);
      await this.#untilRead();
    });
  }

  byCalls(laps: number): Promise<number> {
    return this.#rateOf(laps, () =>
      this.#inLaps(laps, (name, number) => this.#fleet.actor(meter, name).send('add', number)),
    );
  }

  /** A message may be delivered twice, so each call needs a key. */
  async byConsumer(): Promise<number> {
    await this.#publish(streamNames.consumer, 1);
    const consumer = await this.#js.consumers.get(streamNames.consumer, DURABLE_NAME);
    return this.#rateOf(1, async () => {
      for await (const message of await consumer.consume()) {
        const actor = this.#fleet.actor(meter, meterOf(message.subject));
        await actor.send('add', message.json<number>(), { idempotencyKey: `message-${message.seq}` });
        message.ack();
        if (message.info.pending === 0) break;
      }
    });
  }

  async check(): Promise<void> {
    await callEach(async (actor) => {
      const { count, isInOrder } = await this.#fleet.actor(meter, String(actor)).state();
      if (count !== this.#laps) throw new Error(`actor ${actor} has ${count} of ${this.#laps} messages`);
      if (!isInOrder) throw new Error(`actor ${actor} got its messages out of order`);
    });
  }

  #publish(stream: string, laps: number): Promise<void> {
    return this.#inLaps(laps, (name, number) => this.#js.publish(`${stream}.${name}`, String(number)));
  }

  /** Each loop has actors of its own, so no loop waits for another and the order is kept. */
  async #inLaps(laps: number, send: (name: string, number: number) => Promise<unknown>): Promise<void> {
    const loop = async (first: number): Promise<void> => {
      for (let lap = 1; lap <= laps; lap += 1)
        for (let actor = first; actor < INSTANCES; actor += UNDER_WAY)
          await send(String(actor), this.#laps + lap);
    };
    await Promise.all(Array.from({ length: UNDER_WAY }, (_, first) => loop(first)));
    this.#laps += laps;
  }

  async #rateOf(laps: number, feed: () => Promise<void>): Promise<number> {
    const startedAt = performance.now();
    await feed();
    const resting = { type: meter.type, status: 'suspended', limit: 1 } as const;
    await until('the actors to rest', async () => (await this.#fleet.tasks(resting)).total === INSTANCES);
    return (laps * INSTANCES * 1_000) / (performance.now() - startedAt);
  }

  #untilRead(): Promise<void> {
    return until(
      'the source',
      async () => (await this.#fleet.status()).sources?.[0]?.position === this.#published,
    );
  }
}

async function until(what: string, holds: () => Promise<boolean>): Promise<void> {
  const deadline = performance.now() + PATIENCE_MS;
  while (!(await holds())) {
    if (performance.now() > deadline) throw new Error(`timed out waiting for ${what}`);
    await delay(POLL_MS);
  }
}
