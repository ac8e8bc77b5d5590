/** Sends a message that has every field along each of the routes to a mailbox. */
import { createHash } from 'node:crypto';
import { piecesOf } from '../../../src/domain/cold/core.ts';
import { decideDepartures, planDeparture } from '../../../src/domain/cold/departures.ts';
import { restore, snapshotOf } from '../../../src/domain/fleet/snapshot.ts';
import { routeMessage } from '../../../src/domain/messages/decide-messages.ts';
import { deliveriesOf, store } from '../../../src/domain/tasks/decide-send.ts';
import { refusalOfReminders } from '../../../src/domain/tasks/reminders.ts';
import { pageOf } from '../../../src/runtime/leader/dispatch/workflow-pages.ts';
import { bytesOfOutgoing } from '../../../src/runtime/leader/requests/read-changes.ts';
import { PublicEvents } from '../../../src/runtime/reads/events/public-events.ts';
import { decodeTrusted, encode } from '../../../src/wire/encoding/codec.ts';
import { encodeEntry } from '../../../src/wire/encoding/entry.ts';
import { expect } from 'vitest';
import { accept, taskOf } from './harness.ts';
import { named, WaitingHarness } from './waiting-harness.ts';

/** The texts are not ASCII, so that the formulas for their sizes give different results. */
export const sent = {
  type: 'pay',
  data: '{"type":"pay","é":1}',
  marks: '[["é","Date"]]',
  as: '{"user":"zoë"}',
  carried: { tenant: 'açme', baggage: 'a=1' },
  propagated: { traceparent: `00-${'1'.repeat(32)}-${'2'.repeat(16)}-01` },
  reminder: 'échéance',
};

const sha256 = (data) => createHash('sha256').update(data).digest('base64url');
const to = { type: 'scan', name: 'recipient' };
const start = taskOf({ ...named(to.name), payload: '"start"' });
/** A snapshot's fields are read by name, so their order does not count. */
const snapshotBytesOf = ({ state }) =>
  encode(
    Object.fromEntries(
      Object.entries(snapshotOf(state, { lastHash: '' })).sort(([a], [b]) => (a < b ? -1 : 1)),
    ),
    'msgpack',
  );

class RoutingFleet extends WaitingHarness {
  seeding = { sha256, termSalt: 'salt-one' };
  /** The snapshots while the message is in a backlog. */
  snapshots = [];
  outgoing;

  constructor() {
    super({ formatMax: 10 });
  }

  recipient() {
    return this.running('ada', { ...named(to.name), payload: 'null' });
  }

  message(fields) {
    const { reminder: _, ...others } = sent;
    return (this.outgoing = { to, ...others, minVersion: 2, start, ...fields });
  }

  fromClient(fields = { request: { ticket: 'ticket' } }) {
    return accept(this.send(to, this.message(fields)))[0].id;
  }

  /** A task cannot send `as`. */
  fromTask(fields) {
    const seed = { keySeed: 'seed-of-sender-1' };
    const { as: _, ...message } = this.message({ ...seed, ...fields });
    return [this.task(this.running('ada', { payload: 'null' })), message];
  }

  release() {
    this.snapshots.push(snapshotBytesOf(this));
    this.pass(1_000);
  }

  holder() {
    return this.task([...this.state.names.values()][0].latest);
  }
}

const reminder = { delayMs: 1_000, reminder: sent.reminder };

/** Each leaves the message in the mailbox of the name's holder, or of the task that it returns. */
export const routes = {
  direct(fleet) {
    fleet.recipient();
    fleet.fromClient();
  },
  'from a workflow'(fleet) {
    fleet.recipient();
    const [sender, message] = fleet.fromTask();
    store(fleet, message, { from: sender.spec.id });
  },
  'from a machine'(fleet) {
    fleet.recipient();
    routeMessage(fleet, ...fleet.fromTask());
  },
  delayed(fleet) {
    routeMessage(fleet, ...fleet.fromTask({ start: null }));
    fleet.recipient();
    fleet.release();
  },
  reminder(fleet) {
    fleet.fromClient(reminder);
    fleet.release();
  },
  'reminder from a task'(fleet) {
    fleet.recipient();
    const [sender, message] = fleet.fromTask(reminder);
    const answer = fleet.save(sender.spec.id, { sends: [message] });
    if (answer !== 'recorded') throw new Error(`refused: ${answer}`);
    fleet.release();
  },
  'repeating reminder'(fleet) {
    fleet.fromClient({ ...reminder, everyMs: 5_000 });
    fleet.release();
  },
  'starting a task'(fleet) {
    fleet.fromClient();
  },
  successor(fleet) {
    const id = fleet.recipient();
    fleet.fromClient();
    fleet.finish(id, { successor: { payload: '"next"' } });
    expect(fleet.holder().durable.predecessor).toBe(id);
  },
  'next holder'(fleet) {
    const id = fleet.recipient();
    fleet.fromClient();
    fleet.completed(id, '"done"');
  },
  retry(fleet) {
    const id = fleet.recipient();
    fleet.fromClient();
    const [{ number, at, type, data }] = fleet.mailOf(id);
    const journal = { after: 0, order: 1, message: { number, at, type } };
    const values = [{ name: 'wait', value: data, journal }];
    fleet.emit({ type: 'task.saved', id, attempt: 1, shown: number, read: [number], values });
    fleet.failed(id, true);
    fleet.emit({ type: 'task.retried', id, fresh: true });
  },
  cold(fleet) {
    const id = fleet.recipient();
    fleet.emit({ type: 'values.opened', stream: 'one' });
    fleet.fromClient();
    fleet.suspend(id, { values: [{ name: 'a', value: '1' }] }, { messages: ['other'] });
    const pieces = piecesOf(fleet.task(id));
    const limits = { isCooling: true, activeBytes: 100, namesBytes: 1_000 };
    const plan = planDeparture(fleet.state, fleet.task(id), limits);
    const parts = [{ sequence: 1, offset: 0, length: 100, hash: 'hash' }];
    const core = { kind: 'core', id: plan.nextId, first: 0, count: pieces.length, parts };
    decideDepartures(fleet, [{ plan, segments: [core] }], 100_000);
    fleet.state.tasks.compress();
    expect(fleet.state.tasks.isCompressed(id)).toBe(true);
    fleet.wait(1);
    fleet.emit({ type: 'segments.recalled', id, pieces });
  },
  snapshot(fleet) {
    const id = fleet.recipient();
    fleet.fromClient();
    return restore(decodeTrusted(snapshotBytesOf(fleet))).state.tasks.get(id);
  },
};

export function travel(route) {
  const fleet = new RoutingFleet();
  const { durable } = routes[route](fleet) ?? fleet.holder();
  return { fleet, durable, message: [...durable.mailbox.values()][0] };
}

/** Digests of everything that the route stores, sends and publishes, and the message's size by each formula. */
export function traceOf(route) {
  const { fleet, durable, message } = travel(route);
  const { state, entries, outgoing } = fleet;
  const digestOf = (parts) => sha256(Buffer.concat(parts.map((each) => Buffer.from(each)))).slice(0, 16);
  const page = pageOf({ ...durable, shown: durable.numbered }, { format: 'json', bytesMax: 1e6 });
  const publicEvents = new PublicEvents(() => state);
  const tooMany = Array.from({ length: 10_000 }, (_, i) => ({ ...outgoing, reminder: String(i) }));
  const { problem } = refusalOfReminders(state, [{ task: null, reminders: tooMany }]);
  return {
    fields: Object.keys(message).slice(5).join(' '),
    entries: digestOf(entries.map((entry) => encodeEntry(entry, state.format))),
    snapshots: digestOf([...fleet.snapshots, snapshotBytesOf(fleet)]),
    page: digestOf([JSON.stringify(page.page)]),
    // The name beside an item only serves filters.
    published: digestOf(
      entries.map((entry) => JSON.stringify(publicEvents.tell(entry).map(({ name: _, ...told }) => told))),
    ),
    sizes: [
      `mailbox ${durable.sentBytes}`,
      `memory ${durable.otherBytes}`,
      `delivery ${accept(deliveriesOf(state, [outgoing]))[0].bytes}`,
      `reminders ${/of (\d+) bytes/.exec(problem.message)[1] / tooMany.length}`,
      `entry ${bytesOfOutgoing(outgoing, state)}`,
      `page ${page.bytes}`,
    ].join(', '),
  };
}
