/** An in-memory fleet with one agent, and the decisions about tasks that wait. */
import { expect, onTestFinished } from 'vitest';
import { charts } from '../../../actors/table.ts';
import { HistoryChecker } from '../../../src/domain/checks/history.ts';
import { canonical } from '../../../src/domain/checks/state-hash.ts';
import { decideTimer } from '../../../src/domain/fleet/decide-time.ts';
import { noChanges, type ChildRequest, type TaskChanges } from '../../../src/domain/reports/changes.ts';
import { decideFollowUps } from '../../../src/domain/tasks/decide-follow-ups.ts';
import { decideSend, type OutgoingMessage } from '../../../src/domain/tasks/decide-send.ts';
import type { Address } from '../../../src/domain/base/request-fields.ts';
import type { StoredMessage } from '../../../src/domain/workflows/workflow-state.ts';
import type { WakeCondition } from '../../../src/domain/workflows/workflows-model.ts';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { restore, snapshotOf } from '../../../src/domain/fleet/snapshot.ts';
import type { ReportAnswer } from '../../../src/domain/reports/decide-reports.ts';
import type { TaskRequest } from '../../../src/domain/tasks/decide-tasks.ts';
import { Timers } from '../../../src/domain/fleet/timers.ts';
import { decodeTrusted, encode } from '../../../src/wire/encoding/codec.ts';
import { Harness, taskOf, type HarnessSettings } from './harness.ts';

export const child = (key: string, given: Partial<TaskRequest> = {}): ChildRequest => ({
  key,
  task: taskOf(given),
  inheritsPriority: given.priority === undefined,
});

export const named = (name: string, options: TaskRequest['options'] = {}): Partial<TaskRequest> => ({
  options: { name, ...options },
});

/** `recorded`, `stale`, or the code of the refusal. */
const wordOf = (answer: ReportAnswer): string => (typeof answer === 'string' ? answer : answer.problem.code);

export class WaitingHarness extends Harness {
  #commits = 0;
  #sends = 0;

  constructor(settings: HarnessSettings = {}) {
    super(settings);
    this.join('ada', { slots: 10_000 });
  }

  save(id: TaskId, changes: Partial<TaskChanges>, commit = ++this.#commits): string {
    return wordOf(this.report(id, { kind: 'saved', commit, changes: { ...noChanges, ...changes } }));
  }

  suspend(id: TaskId, changes: Partial<TaskChanges> = {}, wake: WakeCondition = {}): string {
    return wordOf(this.report(id, { kind: 'suspended', wake, changes: { ...noChanges, ...changes } }));
  }

  finish(id: TaskId, changes: Partial<TaskChanges>): string {
    return wordOf(
      this.report(id, { kind: 'completed', result: 'done', changes: { ...noChanges, ...changes } }),
    );
  }

  send(to: TaskId | Address, outgoing: Partial<OutgoingMessage> = {}, key = `send-${this.#sends++}`) {
    const address = typeof to === 'string' ? { id: to } : to;
    return decideSend(this, { key, digest: 'body' }, [
      { to: address, type: null, data: 'data', start: null, ...outgoing },
    ]);
  }

  /** Sends with `orStart`. */
  sendOrStart(name: string, data: unknown) {
    return this.send({ type: 'scan', name }, { data, start: taskOf({ ...named(name), payload: data }) });
  }

  /** What the leader does before it sends an entry. */
  followUp(): void {
    decideFollowUps(this, () => Infinity);
  }

  /** Lets time pass, and decides the timers that a new leader would find due. */
  pass(ms: number): void {
    this.wait(ms);
    const timers = new Timers(this.state, this.settings);
    for (let timer = timers.takeDue(this.at); timer !== null; timer = timers.takeDue(this.at))
      decideTimer(this, timer);
    this.followUp();
  }

  statusOf(id: TaskId): string {
    this.followUp();
    return this.task(id).status;
  }

  childOf(id: TaskId, key: string): TaskId {
    return this.task(id).durable?.children.get(key)?.id as TaskId;
  }

  mailOf(id: TaskId): StoredMessage[] {
    return [...(this.task(id).durable?.mailbox.values() ?? [])];
  }

  /** Assigns the task and completes it. */
  runs(id: TaskId, result: unknown = 'done'): void {
    this.assign(id, 'ada');
    this.completed(id, result);
  }

  /** The ledger passes `conclave verify`, and both its replay and a snapshot give this state. */
  verify(): void {
    const checker = new HistoryChecker(charts);
    this.entries.forEach((entry, i) => checker.add({ sequence: i + 1, entry, hash: '' }));
    expect(checker.report().problems).toEqual([]);
    const stored = encode(snapshotOf(this.state, { lastHash: '' }), 'msgpack');
    const expected = canonical(this.state);
    expect(canonical(checker.state)).toBe(expected);
    expect(canonical(restore(decodeTrusted(stored)).state)).toBe(expected);
  }
}

/** A fleet that is verified when the test ends, and a running task in it. */
export function waitingTask(given: Partial<TaskRequest> = {}, settings: HarnessSettings = {}) {
  const fleet = new WaitingHarness(settings);
  onTestFinished(() => fleet.verify());
  return { fleet, id: fleet.running('ada', given) };
}
