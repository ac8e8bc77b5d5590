/**
 * Compares every row of the size tables with the real encoder. A sample encodes a record from random inputs, and subtracts the parts
 * that the code counts separately. A row without a sample does not compile.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { problem } from '../../../src/domain/base/errors.ts';
import type { LedgerEvent, TaskSpec } from '../../../src/domain/base/events.ts';
import {
  ALPHABET,
  ID_LENGTH,
  type AgentId,
  type ProposalId,
  type TaskId,
} from '../../../src/domain/base/ids.ts';
import { bytesInEntry, bytesInMessage, bytesInSnapshot } from '../../../src/domain/base/sizes.ts';
import type { FleetState, Remembered, Task } from '../../../src/domain/base/state.ts';
import { snapshotOf } from '../../../src/domain/fleet/snapshot.ts';
import type { Proposal, ProposalSpec } from '../../../src/domain/base/proposal.ts';
import { failedHolderText } from '../../../src/domain/workflows/names.ts';
import { emptyWorkflow, type WorkflowState } from '../../../src/domain/workflows/workflow-state.ts';
import type { Headers, Incoming } from '../../../src/ports.ts';
import { assignmentOf } from '../../../src/runtime/leader/dispatch/assignments.ts';
import { refuse } from '../../../src/runtime/messaging/respond.ts';
import { AttemptBuffer } from '../../../src/runtime/output/attempt-buffer.ts';
import { encodeValue } from '../../../src/runtime/output/encode-piece.ts';
import { outcomeView } from '../../../src/runtime/reads/views/views.ts';
import { encode } from '../../../src/wire/encoding/codec.ts';
import { digestOf } from '../../../src/wire/encoding/digest.ts';
import { encodeEntry } from '../../../src/wire/encoding/entry.ts';
import { Harness, life, proposalOf } from '../support/harness.ts';
import { answerRow } from '../../../src/domain/answers/answers-model.ts';
import { Keyring, newKey } from '../../../src/sealing/keys.ts';
import { sealMessage } from '../../../src/sealing/messages.ts';
import { sealStored } from '../../../src/sealing/stored.ts';

const text = (unit: string, minLength: number, maxLength: number) =>
  fc.string({ unit: fc.constantFrom(...Array.from(unit)), minLength, maxLength, size: 'max' });

const inputs = fc.record({
  id: text(ALPHABET, ID_LENGTH, ID_LENGTH).map((id) => id as TaskId & ProposalId),
  /** Of an agent, a type, a schedule or a sender. */
  name: text('abc-_01', 1, 63).map((name) => name as AgentId),
  /** A key, a step's name or a short reason. */
  label: text('abc :é語', 1, 255),
  count: fc.oneof(fc.integer({ min: 1, max: 100 }), fc.integer({ min: 1, max: 2 ** 31 - 1 })),
  /** Ledger time has fractions of a millisecond. */
  at: fc.double({ min: 1e12, max: 4e12, noNaN: true }),
});

type Input = typeof inputs extends fc.Arbitrary<infer Value> ? Value : never;
type Samples<Table> = Record<keyof Table, (input: Input) => number>;

const utf8 = (value: string): number => Buffer.byteLength(value);
const encodedBytes = (value: unknown): number => encode(value, 'msgpack').length;
const jsonBytes = (value: unknown): number => encode(value, 'json').length;
const digest = digestOf('a request');
const traceparent = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;

/** A state with a completed task and an open proposal, whose only variable parts are their types and the agent's name. */
function fleetOf({ id, name, count, at }: Input): { state: FleetState; task: Task; proposal: Proposal } {
  const fleet = new Harness();
  fleet.join(name, {}, id);
  const running = fleet.running(name, { type: name });
  fleet.completed(running, null);
  const proposal = fleet.proposal(fleet.propose({ type: name, proposer: name }));
  const task = fleet.task(running);
  // The harness has short ids and a clock that starts near 0.
  const times = { assignedAt: at, startedAt: at, endedAt: at, fencingToken: count, attemptToken: count };
  const attempts = task.attempts.map((attempt) => ({ ...attempt, ...times }));
  Object.assign(task, { spec: { ...task.spec, id }, attempts, submittedAt: at, endedAt: at, changed: count });
  Object.assign(proposal, { spec: { ...proposal.spec, id, deadlineAt: at }, openedAt: at });
  return { state: fleet.state, task, proposal };
}

describe('a snapshot', () => {
  type Change = (fleet: ReturnType<typeof fleetOf>) => unknown;

  /** How much the snapshot grows by the last change, after the others. */
  function growth(input: Input, ...changes: Change[]): number {
    const fleet = fleetOf(input);
    const sizeOf = (): number => encodedBytes(snapshotOf(fleet.state, { lastHash: '' }));
    for (const change of changes.slice(0, -1)) change(fleet);
    const before = sizeOf();
    changes.at(-1)?.(fleet);
    return sizeOf() - before;
  }

  const ofTask =
    (fields: Partial<Task>): Change =>
    ({ task }) =>
      Object.assign(task, fields);
  const ofWorkflow = (fields: Partial<WorkflowState>) =>
    ofTask({ durable: { ...emptyWorkflow(), ...fields } });
  const saved = ({ label, count, at }: Input, journal?: object) => {
    const value = { name: label, value: '', kind: 'step', tookMs: count, at };
    return ofWorkflow({
      saved: new Map([[label, journal ? { ...value, journal: { after: count, ...journal } } : value]]),
    });
  };
  const output = ({ name, count }: Input, unsaved: number[]) =>
    ofTask({
      output: [
        { attempt: 1, agent: name, pieces: count, kept: count, log: null, isDiscarded: false, unsaved },
      ],
    });
  const key =
    ({ label, at }: Input, fields: Partial<Remembered> = {}): Change =>
    ({ state }) =>
      state.keys.set(label, { digest, expiresAt: at, tasks: [], proposal: null, ...fields });
  const limit =
    ({ name, at }: Input, window?: number[]): Change =>
    ({ state }) => {
      const windows = new Map(window === undefined ? [] : [[name, window]]);
      state.limits.set('*', { name: '*', running: null, rate: { starts: 1, perMs: 1 }, since: at, windows });
    };
  const charts =
    (versions: object[]): Change =>
    ({ state }) =>
      state.statecharts.set('chart', { type: 'chart', versions: versions as never[] });

  const samples: Samples<typeof bytesInSnapshot> = {
    task: (input) =>
      -growth(input, ofTask({ attempts: [] }), ({ state }) => {
        for (const id of [...state.tasks.keys()]) state.tasks.delete(id);
      }) +
      encodedBytes(input.id) -
      input.name.length,
    attempt: (input) => -growth(input, ofTask({ attempts: [] })) - input.name.length,
    versions: (input) =>
      growth(input, ofTask({ versions: { start: 1, ran: 2, ranBefore: 1, loweredTo: null } })),
    keySeed: (input) =>
      growth(input, ofTask({ generation: 1 }), ofTask({ generation: 1, keySeed: 'A'.repeat(16) })),
    key: (input) => growth(input, key(input)) - utf8(input.label) - digest.length,
    generatedKey: (input) =>
      growth(input, key(input, { receipts: [] }), key(input, { receipts: [], isGenerated: true })),
    movedKey: (input) =>
      growth(
        input,
        key(input, { receipts: [] }),
        key(input, { receipts: [], movedTo: { id: input.id, number: input.count } }),
      ),
    endedKey: (input) =>
      growth(
        input,
        key(input, { receipts: [] }),
        key(input, { receipts: [], ended: { type: input.name, at: input.at } }),
      ) - input.name.length,
    receipt: (input) =>
      growth(
        input,
        key(input, { receipts: [] }),
        key(input, { receipts: [{ id: input.id, number: input.count, isStarted: true }] }),
      ),
    request: ({ id, count, at }) =>
      encodedBytes(answerRow.write({ ticket: '', id, number: count, status: 'replied', value: '', at })),
    workflow: (input) => growth(input, ofWorkflow({ wokenAt: input.at })),
    enteredAt: (input) => growth(input, ofWorkflow({}), ofWorkflow({ enteredAt: input.at })),
    savedValue: (input) => growth(input, ofWorkflow({}), saved(input)) - utf8(input.label),
    journal: (input) =>
      growth(input, saved(input), saved(input, { order: input.count, startedAt: input.at, tries: 2 })),
    message: (input) => {
      const message = { kind: 'sent', number: input.count, at: input.at, type: null, data: '' } as const;
      return growth(input, ofWorkflow({}), ofWorkflow({ mailbox: new Map([[1, message]]) }));
    },
    child: (input) => {
      const child = {
        key: '',
        kind: 'child',
        id: input.id,
        type: '',
        status: 'completed',
        message: input.count,
      } as const;
      return growth(input, ofWorkflow({}), ofWorkflow({ past: [child] }));
    },
    outputRecord: (input) => growth(input, ofWorkflow({}), output(input, [])) - input.name.length,
    unsavedTry: (input) => growth(input, output(input, []), output(input, [input.count])),
    chartVersion: (input) => {
      const version = {
        version: input.count,
        digest: digest.slice(11),
        replaced: digest.slice(11),
        at: input.at,
      };
      return growth(input, charts([]), charts([version]));
    },
    proposal: (input) =>
      -growth(input, ({ state }) => state.proposals.clear()) + encodedBytes(input.id) - 3 * input.name.length,
    voter: (input) =>
      -growth(input, ({ proposal }) => Object.assign(proposal.spec, { electorate: [] })) - input.name.length,
    ballot: (input) =>
      growth(input, ({ proposal }) =>
        proposal.ballots.set(input.name, { decision: 'approve', reason: null, at: input.at }),
      ) - input.name.length,
    window: (input) => growth(input, limit(input), limit(input, [])) - input.name.length,
    windowNumber: (input) => growth(input, limit(input, []), limit(input, [input.at, input.count])) / 2,
  };

  it.each(rowsOf(bytesInSnapshot, samples))(
    'takes about $bytes bytes for $row',
    async ({ bytes, sample }) => {
      await check(sample, (real) => {
        expect(real).toBeGreaterThan(0);
        // `keptBytesMax` leaves a quarter of a snapshot's limit free for estimates that are too low.
        expect(0.75 * real).toBeLessThanOrEqual(bytes);
        expect(bytes).toBeLessThanOrEqual(3 * real + 8);
      });
    },
  );
});

describe('an entry', () => {
  function entryBytes({ id, name, count, at }: Input, ...events: LedgerEvent[]): number {
    const previous = 'f'.repeat(64);
    return encodeEntry({
      v: 1,
      genesis: id,
      term: count,
      leader: name,
      incarnation: life(id),
      at,
      previous,
      events,
    }).length;
  }

  /** Few events are the worst case: many share their field names. */
  const bytesOf = (input: Input, ...events: LedgerEvent[]): number =>
    entryBytes(input, ...events) - entryBytes(input);
  const keyOf = ({ label, at }: Input) => ({ key: label, digest, expiresAt: at });

  function submitted(input: Input, fields: Partial<TaskSpec> = {}) {
    const { id, name, count, at } = input;
    const numbers = { maxRetries: count, runTimeoutMs: count, notBefore: at };
    const task = { ...fleetOf(input).task.spec, type: '', ...numbers, proposal: id, ...fields };
    return { type: 'task.submitted', task, by: name } as const;
  }

  function opened(input: Input, fields: Partial<ProposalSpec> = {}) {
    const proposal = { ...fleetOf(input).proposal.spec, electorate: [], task: input.id, ...fields };
    return {
      type: 'proposal.opened',
      proposal,
      key: { ...keyOf(input), key: input.id },
      by: input.name,
    } as const;
  }

  const namedVoter = (input: Input): number =>
    bytesOf(input, opened(input, { electorate: [{ id: input.name, weight: 0.37 }] })) -
    bytesOf(input, opened(input));
  const saved = ({ id }: Input, fields: object = {}) =>
    ({ type: 'task.saved', id, attempt: 1, values: [], ...fields }) as const;
  const wrote = ({ id, name, count }: Input, unsaved: number[]) =>
    ({
      type: 'attempt.wrote',
      id,
      attempt: count,
      agent: name,
      pieces: count,
      kept: count,
      log: null,
      unsaved,
    }) as const;
  const parentOf = ({ id }: Input) => ({ id, key: '', level: 8 });

  const samples: Samples<typeof bytesInEntry> = {
    entry: (input) =>
      entryBytes(input, { type: 'request.accepted', request: keyOf(input), tasks: [input.id] }),
    event: (input) =>
      bytesOf(input, {
        type: 'task.assigned',
        id: input.id,
        attempt: input.count,
        agent: input.name,
        version: input.count,
      }),
    task: (input) => bytesOf(input, submitted(input)) - bytesInEntry.event,
    key: (input) =>
      bytesOf(input, { ...submitted(input), key: { ...keyOf(input), isIdempotency: true } }) -
      bytesOf(input, submitted(input)) -
      utf8(input.label),
    proposal: (input) =>
      bytesOf(input, opened(input)) -
      bytesInEntry.event -
      encodedBytes(proposalOf({ type: input.name, proposer: input.name })),
    voter: (input) => namedVoter(input) - input.name.length,
    namedVoter,
    deferral: (input) => {
      const { id, name, label, at } = input;
      return bytesOf(input, {
        type: 'work.paused',
        id: `capability:${name}`,
        until: at,
        reason: `task ${id}: ${label}`,
      });
    },
    attempt: ({ id, count }) => encodedBytes(`${id}/${count % 100_000}`),
    item: (input) => {
      const values = [{ name: '', value: '', kind: 'step', tookMs: input.count }];
      const link =
        bytesOf(input, submitted(input, { parent: parentOf(input) })) - bytesOf(input, submitted(input));
      return Math.max(link, bytesOf(input, saved(input, { values })) - bytesOf(input, saved(input)));
    },
    child: (input) =>
      bytesOf(input, { type: 'task.submitted', task: submitted(input, { parent: parentOf(input) }).task }),
    refusedChild: (input) => {
      // That of an actor is the longest reason.
      const { task } = fleetOf(input);
      const actor = { ...task, durable: { ...emptyWorkflow(), isActor: true as const } };
      const error = { message: failedHolderText(actor), code: 'CONFLICT' };
      expect(error.message).toMatch(/^actor /);
      return bytesOf(input, { type: 'task.failed', id: input.id, end: null, error, lingers: false });
    },
    field: (input) =>
      bytesOf(input, submitted(input, { traceparent })) -
      bytesOf(input, submitted(input)) -
      traceparent.length,
    bulkTask: (input) => {
      const { id, name } = input;
      return bytesOf(input, { type: 'task.cancelled', id, by: name }, {
        type: 'proposal.decided',
        id,
        outcome: 'cancelled',
      } as LedgerEvent);
    },
    schedule: (input) => {
      const { name, label, count, at } = input;
      const timing = { cron: '*'.repeat(255), timezone: 'America/Argentina/ComodRivadavia' };
      const definition = { timing, overlap: true, lateMs: count, task: { type: '' }, bytes: count, digest };
      return bytesOf(input, {
        type: 'schedule.set',
        id: name,
        nextAt: at,
        by: name,
        reason: label,
        definition,
      });
    },
    tick: (input) => {
      const { id, name, count, at } = input;
      return bytesOf(
        input,
        { type: 'schedule.skipped', id: name, nextAt: at, cause: 'missed', count, firstAt: at, lastAt: at },
        submitted(input, { tick: { schedule: name, at } }),
        { type: 'schedule.ticked', id: name, nextAt: at, tickAt: at, task: id },
      );
    },
    move: (input) =>
      bytesOf(input, { type: 'schedule.moved', id: input.name, nextAt: input.at, from: input.at }),
    id: ({ id }) => encodedBytes(id),
    reference: ({ at }) => encodedBytes({ sequence: at, offset: 0, length: 262_144, hash: 'h'.repeat(22) }),
    output: (input) => bytesOf(input, wrote(input, [])),
    unsavedTry: (input) => bytesOf(input, wrote(input, [input.count])) - bytesOf(input, wrote(input, [])),
  };

  it.each(rowsOf(bytesInEntry, samples))('takes at most $bytes bytes for $row', async ({ bytes, sample }) => {
    await check(sample, (real) => {
      expect(real).toBeLessThanOrEqual(bytes);
    });
  });
});

describe('a message', () => {
  /** As NATS counts them, for a refusal, which has the most. */
  function headers({ label, count }: Input): number {
    let sent: Headers = {};
    const respond = (_: Uint8Array, given: Headers = {}): boolean => ((sent = given), true);
    refuse({ respond } as Incoming, problem('INVALID', label), { term: count, sequence: count });
    return utf8(
      `NATS/1.0\r\n${Object.entries(sent)
        .map(([name, value]) => `${name}: ${value}\r\n`)
        .join('')}\r\n`,
    );
  }

  function assignment(input: Input, fields: Partial<TaskSpec> = {}): unknown {
    const { state, task } = fleetOf(input);
    const draft = { format: 'json', state, now: 0, bytesMax: 0, bytes: 0, omitsPayloads: false } as const;
    return assignmentOf({ ...task, spec: { ...task.spec, ...fields } }, task.attempts[0] as never, draft);
  }

  const step = ({ count, at }: Input) => ({
    name: '',
    value: '',
    kind: 'step',
    tookMs: count,
    journal: { after: count, order: count, startedAt: at, tries: count },
  });

  const samples: Samples<typeof bytesInMessage> = {
    headers,
    report: ({ id, count }) => encodedBytes({ kind: 'completed', id, attempt: count, result: '' }),
    savedValue: ({ count }) => encodedBytes({ name: '', value: '', kind: 'step', tookMs: count }),
    stepRecord: (input) => encodedBytes({ ...step(input), name: input.name }),
    number: ({ count }) => encodedBytes(count),
    resultRecord: ({ label, count }) => jsonBytes({ message: null, number: count, type: label }),
    assignment: (input) => {
      // Assignments travel in lists, which name each field once.
      const values = Object.values(assignment(input, { type: 'resize' }) as object);
      return encodedBytes(values);
    },
    loneAssignment: (input) => {
      const { id, name, count, at } = input;
      const assign = [
        assignment(input, {
          traceparent,
          runTimeoutMs: count,
          tick: { schedule: name, at },
          parent: { id, key: '', level: 1 },
        }),
      ];
      return (
        headers(input) +
        jsonBytes({ kind: 'work', term: count, incarnation: id, assign, abort: [], vote: [] })
      );
    },
    inputItem: ({ id, count, at }) =>
      jsonBytes({ kind: 'child', number: count, at, key: '', id, status: 'completed' }),
    outcome: (input) => jsonBytes(outcomeView({ ...fleetOf(input).task, attempt: input.count }, 'json')),
    page: ({ id, count }) => {
      const statuses = Object.keys(new Harness().state.counts.tasks);
      return jsonBytes({
        tasks: [],
        total: count,
        next: id,
        byStatus: Object.fromEntries(statuses.map((each) => [each, count])),
      });
    },
    piece: ({ id, label, count }) => {
      const [buffer, piece] = [new AttemptBuffer(id, 1), encodeValue(label)];
      buffer.skip(count);
      buffer.add(piece, { first: count, last: count, isWithdrawn: true });
      return utf8(buffer.page(0, 0).json) - piece.bytes;
    },
    sealing: ({ name }) => {
      const [key, data] = [new Keyring(newKey()).first!, new Uint8Array(0)];
      const headers = Object.fromEntries(Array.from({ length: 20 }, (_, i) => [`Header-${i}`, 'x']));
      const inNats = utf8(`NATS/1.0\r\n${Object.keys(headers).join(': x\r\n')}: x\r\n\r\n`);
      const { frame } = sealMessage(key, name, { subject: name, data, headers });
      return Math.max(
        frame.length - inNats,
        sealStored(key, { fleet: name, kind: 'entry', place: 1 }, []).length,
      );
    },
    toolItem: ({ count }) => jsonBytes({ kind: 'value', attempt: count, data: { untrusted: '' } }),
    toolPart: ({ count }) => jsonBytes({ text: { untrusted: '' }, bytes: count, next_offset: count }),
  };

  it.each(rowsOf(bytesInMessage, samples))(
    'takes at most $bytes bytes for $row',
    async ({ bytes, sample }) => {
      await check(sample, (real) => {
        expect(real).toBeLessThanOrEqual(bytes);
      });
    },
  );
});

function rowsOf<Table extends Readonly<Record<string, number>>>(table: Table, samples: Samples<Table>) {
  return Object.entries(table).map(([row, bytes]) => ({
    row,
    bytes,
    sample: samples[row] as Samples<Table>[string],
  }));
}

async function check(sample: (input: Input) => number, holds: (real: number) => void): Promise<void> {
  const property = fc.property(inputs, (input) => holds(sample(input)));
  await fc.assert(property, { numRuns: 40 });
}
