/**
 * For a fleet with too many heartbeats for the ledger. A stream keeps each sensor's last one, and a scheduled task tells a sensor's machine
 * only when it has fallen silent or is back.
 */
import { defineTask, type Fleet } from 'conclave';
import { defineMachine } from 'conclave/machines';
import type { NatsConnection } from 'nats';
import { createMachine } from 'xstate';

export const sensor = defineMachine(
  'sensor',
  createMachine({
    initial: 'online',
    states: { online: { on: { silent: 'offline' } }, offline: { on: { heard: 'online' } } },
  }),
  { publish: true },
);

export const sweep = defineTask('sensor.sweep');

/** A sensor publishes its heartbeats on `contacts.NAME`. */
export const contactStream = { name: 'CONTACTS', subjects: ['contacts.*'], max_msgs_per_subject: 1 };

export function sweepHandler(fleet: Fleet, connection: NatsConnection, silenceMs: number) {
  return sweep.handle(async () => {
    const offline = await offlineSensors(fleet);
    const silentBefore = Date.now() - silenceMs;
    let changed = 0;
    for (const [name, at] of await lastContacts(connection)) {
      const isSilent = at < silentBefore;
      if (isSilent === offline.has(name)) continue;
      await fleet.named(sensor, name).send({ type: isSilent ? 'silent' : 'heard' }, { orStart: null });
      changed += 1;
    }
    return { changed };
  });
}

/** The time of each sensor's last heartbeat. */
async function lastContacts(connection: NatsConnection): Promise<Map<string, number>> {
  const contacts = new Map<string, number>();
  const { state } = await (await connection.jetstreamManager()).streams.info(contactStream.name);
  if (state.messages === 0) return contacts;
  const consumer = await connection.jetstream().consumers.get(contactStream.name, { headers_only: true });
  for await (const { subject, info, seq } of await consumer.consume()) {
    contacts.set(subject.slice('contacts.'.length), info.timestampNanos / 1e6);
    // A sensor that is not read by then has just replaced its heartbeat, so the next sweep will do.
    if (seq >= state.last_seq) break;
  }
  await consumer.delete();
  return contacts;
}

async function offlineSensors(fleet: Fleet): Promise<Set<string | null>> {
  const names = new Set<string | null>();
  for (let cursor: string | undefined; ;) {
    const { tasks, next } = await fleet.tasks({ type: sensor, status: 'open', state: 'offline', cursor });
    for (const { name } of tasks) names.add(name ?? null);
    if (next === null) return names;
    cursor = next;
  }
}
