/**
 * What the leader sends to agents: assignments, aborts, vote requests, probes. Derived from committed state and
 * sent again until answered, so that a new leader only has to derive it again; twice is harmless, because every
 * item names its attempt and the incarnation that is meant.
 */
import type { AttemptEnd, LedgerEvent } from '../../domain/model/events.ts';
import { isElector } from '../../domain/votes/decide-proposals.ts';
import type { AgentId, ProposalId, TaskId } from '../../domain/model/ids.ts';
import { maxPayloadFor, RECEIVABLE_BYTES, type MaxPayloadOf } from '../../domain/placement/message-size.ts';
import { waitingAloneOn } from '../../domain/tasks/running-alone.ts';
import type { Settings } from '../../domain/settings/settings.ts';
import {
  attemptKey,
  currentAttempt,
  isPresent,
  partsOfKey,
  type FleetState,
  type Member,
} from '../../domain/model/state.ts';
import { contentTypes, encode, encodeWithin, type Encoded, type Format } from '../../wire/codec.ts';
import type { Assignment, InboxMessage, InboxReply, WorkMessage } from '../../wire/messages.ts';
import { saidIn } from '../../wire/packed.ts';
import type { Liveness } from './liveness.ts';
import { askInbox, RESEND_MS, type InboxCaller, type InboxOutcome } from '../messaging/inbox-call.ts';
import { HEADER_BYTES } from '../messaging/respond.ts';
import { receivableVote, take, voteRequest } from './work-items.ts';

export interface DispatchOptions extends InboxCaller {
  readonly settings: Settings;
  readonly state: FleetState;
  readonly term: number;
  /** Default: every agent can receive every message. */
  readonly maxPayloadOf?: MaxPayloadOf;
  /** Hears how each inbox answers. */
  readonly liveness: Pick<Liveness, 'answered' | 'unanswered' | 'unreachable'>;
  /** Somebody answered with a higher term: ours may be over. */
  readonly onHigherTerm: () => void;
}

/** What one agent has yet to acknowledge. */
interface Outbox {
  /** Task → the committed attempt: the state may be ahead with one that is not. */
  readonly assign: Map<TaskId, number>;
  /** `task/attempt` → why. */
  readonly abort: Map<string, string>;
  readonly vote: Map<ProposalId, null>;
  isBusy: boolean;
}

interface Composed extends Encoded {
  readonly message: WorkMessage;
}

/** Items in one message. */
const ITEMS_MAX = 256;
const headers = { 'Content-Type': contentTypes.json };

export class Dispatch {
  readonly #options: DispatchOptions;
  readonly #boxes = new Map<AgentId, Outbox>();
  readonly #ready = new Set<AgentId>();
  /** Agents that run empty for a task: it is sent when nothing else is at work there. */
  readonly #emptied = new Set<AgentId>();
  readonly #expected = new Map<TaskId, number>();
  readonly #maxPayloadOf: MaxPayloadOf;
  #isStopped = false;

  constructor(options: DispatchOptions) {
    this.#options = options;
    this.#maxPayloadOf = options.maxPayloadOf ?? (() => Infinity);
    for (const member of options.state.members.values()) this.#derive(member);
    for (const proposal of options.state.proposals.values()) {
      if (proposal.status === 'open') this.#askForVotes(proposal.spec.id);
    }
  }

  /** A committed event. Call `flush` after the last one of an entry. */
  observe(event: LedgerEvent): void {
    switch (event.type) {
      case 'task.assigned':
        if (this.#expected.get(event.id) === event.attempt) this.#expected.delete(event.id);
        this.#box(event.agent).assign.set(event.id, event.attempt);
        break;
      case 'member.joined':
        this.#askForVotesOf(event.id);
        this.#abortSurvivors(event.id);
        break;
      case 'task.cancelling':
        this.#abortCurrent(event.id, 'cancelled');
        break;
      case 'task.attemptFailed':
      case 'task.failed':
        if (event.lingers) this.#abortEnded(event.id, event.end);
        break;
      case 'proposal.opened':
        this.#askForVotes(event.proposal.id);
        break;
      case 'member.left':
      case 'member.died':
        this.#boxes.delete(event.id);
        break;
      case 'member.removed':
        this.tellUnknown(event.id, event.incarnation);
        break;
      default:
        break;
    }
  }

  /** The handler of this attempt must stop: it is not the agent's any more. */
  abort(agent: AgentId, attempt: { readonly id: string; readonly attempt: number }, reason: string): void {
    this.#box(agent).abort.set(attemptKey(attempt.id, attempt.attempt), reason);
  }

  /** The incarnation is not a member: it must join again. Said once; its next beat is the reminder. */
  tellUnknown(agent: AgentId, incarnation: string): void {
    const { bus, subjects, term } = this.#options;
    const none = { assign: [], abort: [], vote: [] };
    const message: WorkMessage = { kind: 'work', term, to: incarnation, ...none, isUnknown: true };
    bus.publish({ subject: subjects.inbox(agent), data: encode(message, 'json'), headers });
  }

  /** An assignment that is decided and not yet committed. */
  expect(task: TaskId, attempt: number): void {
    this.#expected.set(task, attempt);
  }

  /** The agent has acknowledged its assignment. */
  isDelivered(agent: AgentId, task: TaskId): boolean {
    return !this.#expected.has(task) && this.#boxes.get(agent)?.assign.has(task) !== true;
  }

  /** It is committed, and the agent has not acknowledged it. */
  isUndelivered(agent: AgentId, task: TaskId): boolean {
    return this.#boxes.get(agent)?.assign.has(task) === true;
  }

  /** The agent has said what it can receive. What was held back until then goes with the next `flush`. */
  release(id: AgentId): void {
    if (this.#boxes.has(id)) this.#ready.add(id);
  }

  flush(): void {
    for (const id of this.#emptied) this.#ready.add(id);
    this.#emptied.clear();
    for (const id of this.#ready) this.#send(id);
    this.#ready.clear();
  }

  /** Asks an agent whether it is there, and as which incarnation. */
  probe(id: AgentId, timeoutMs: number, done: (outcome: InboxOutcome) => void): void {
    const message: InboxMessage = { kind: 'probe', term: this.#options.term };
    const format = this.#formatOf(id);
    askInbox(this.#options, { id, data: encode(message, format), format, timeoutMs }, (outcome) => {
      if (!this.#isStopped) done(outcome);
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#boxes.clear();
    this.#expected.clear();
  }

  #derive(member: Member): void {
    if (!isPresent(member)) return;
    for (const id of member.held) {
      const task = this.#options.state.tasks.get(id);
      if (task?.status === 'assigned') this.#box(member.id).assign.set(id, task.attempt);
      if (task?.status === 'cancelling') this.#abortCurrent(id, 'cancelled');
    }
    for (const key of member.lingering) this.#box(member.id).abort.set(key, 'its attempt is over');
  }

  /** Handlers that a member still runs which was taken for dead. */
  #abortSurvivors(id: AgentId): void {
    for (const key of this.#options.state.members.get(id)?.lingering ?? [])
      this.#box(id).abort.set(key, 'not assigned to this agent any more');
  }

  #abortCurrent(id: TaskId, reason: string): void {
    const task = this.#options.state.tasks.get(id);
    const attempt = task === undefined ? undefined : currentAttempt(task);
    if (attempt !== undefined) this.abort(attempt.agent, { id, attempt: attempt.attempt }, reason);
  }

  /** The attempt that the event ended; the state may be in a later one already, or have dropped the task. */
  #abortEnded(id: TaskId, end: AttemptEnd | null): void {
    const task = this.#options.state.tasks.get(id);
    if (task === undefined) this.#abortLingering(id);
    const attempt = task?.attempts.findLast((each) => each.end === end);
    if (attempt !== undefined) this.abort(attempt.agent, { id, attempt: attempt.attempt }, 'ran too long');
  }

  #askForVotes(id: ProposalId): void {
    const proposal = this.#options.state.proposals.get(id);
    if (proposal === undefined) return;
    const { electorate, outsiders } = proposal.spec;
    for (const voter of electorate) {
      const member = this.#options.state.members.get(voter.id as AgentId);
      if (member === undefined || !isPresent(member) || proposal.ballots.has(voter.id)) continue;
      if (!outsiders.includes(voter.id)) this.#box(member.id).vote.set(id, null);
    }
  }

  /** Whoever still has a handler of a task that is not kept any more. */
  #abortLingering(id: TaskId): void {
    for (const member of this.#options.state.members.values()) {
      for (const key of member.lingering) {
        if (key.startsWith(`${id}/`)) this.#box(member.id).abort.set(key, 'ran too long');
      }
    }
  }

  /** Who comes back is asked again: its box went with it. */
  #askForVotesOf(id: AgentId): void {
    for (const { status, spec, ballots } of this.#options.state.proposals.values()) {
      if (status !== 'open' || ballots.has(id) || !isElector(spec, id)) continue;
      this.#box(id).vote.set(spec.id, null);
    }
  }

  #box(id: AgentId): Outbox {
    this.#ready.add(id);
    let box = this.#boxes.get(id);
    if (box === undefined) {
      box = { assign: new Map(), abort: new Map(), vote: new Map(), isBusy: false };
      this.#boxes.set(id, box);
    }
    return box;
  }

  #send(id: AgentId): void {
    const box = this.#boxes.get(id);
    if (box === undefined || box.isBusy || this.#isStopped) return;
    const composed = this.#composeFitting(id, box);
    if (composed === null) return;
    box.isBusy = true;
    const { clock } = this.#options;
    const { message, data, format } = composed;
    const sentAt = clock.now();
    const onLateReply = (reply: InboxReply): void => {
      if (this.#boxes.get(id) === box) this.#settled(id, box, message, { kind: 'reply', reply });
    };
    askInbox(this.#options, { id, data, format, timeoutMs: RESEND_MS, onLateReply }, (outcome) => {
      if (this.#isStopped || this.#boxes.get(id) !== box) return;
      box.isBusy = false;
      if (outcome.kind === 'timeout') this.#options.liveness.unanswered(id, sentAt);
      if (this.#settled(id, box, message, outcome)) {
        this.#send(id);
        return;
      }
      clock.setTimeout(() => {
        this.#send(id);
      }, RESEND_MS / 4);
    });
  }

  /** As much of the box as one message can carry. */
  #composeFitting(id: AgentId, box: Outbox): Composed | null {
    const { bus, settings, state } = this.#options;
    const member = state.members.get(id);
    if (member === undefined) return null;
    const format = this.#formatOf(id);
    const bytesMax =
      Math.min(bus.payloadBytesMax, this.#maxPayloadOf(member) ?? RECEIVABLE_BYTES) - HEADER_BYTES;
    for (let itemsMax = ITEMS_MAX; ; itemsMax = Math.ceil(itemsMax / 4)) {
      const message = this.#compose(id, box, itemsMax);
      if (message === null) return null;
      if (itemsMax === 1) return { message, ...encodeWithin(message, format, bytesMax) };
      const data = encode(message, format);
      if (data.length <= Math.min(settings.entryBytesMax, bytesMax)) return { message, data, format };
    }
  }

  /** As the agent asked for when it joined. */
  #formatOf(id: AgentId): Format {
    return this.#options.state.members.get(id)?.profile.encoding ?? 'json';
  }

  /** What still holds of the box, as one message; null when nothing does. */
  #compose(id: AgentId, box: Outbox, itemsMax: number): WorkMessage | null {
    const { state, term } = this.#options;
    const member = state.members.get(id);
    if (member === undefined || !isPresent(member)) return null;
    const later = waitingAloneOn(state, member)?.spec.id;
    const maxPayload = this.#maxPayloadOf(member);
    if (later !== undefined) this.#emptied.add(id);
    const mustWait = (task: TaskId): boolean =>
      task === later || maxPayloadFor(state.tasks.get(task)?.spec ?? {}) > (maxPayload ?? RECEIVABLE_BYTES);
    const vote = take(box.vote, itemsMax, ([each]) =>
      receivableVote(voteRequest(state, id, each), maxPayload),
    );
    const assign = take(box.assign, itemsMax - vote.length, ([task, attempt]) => {
      const assignment = this.#assignment(id, task, attempt);
      return assignment !== null && mustWait(task) ? 'later' : assignment;
    });
    const abort = [...box.abort].slice(0, itemsMax).map(([key, reason]) => ({ ...partsOfKey(key), reason }));
    if (assign.length + abort.length + vote.length === 0) return null;
    return { kind: 'work', term, to: member.incarnation, assign, abort, vote, isUnknown: false };
  }

  #assignment(agent: AgentId, id: TaskId, attemptNumber: number): Assignment | null {
    const task = this.#options.state.tasks.get(id);
    const attempt = task === undefined ? undefined : currentAttempt(task);
    if (task?.status !== 'assigned' || attempt?.agent !== agent || attempt.attempt !== attemptNumber)
      return null;
    const { type, payload, target, priority, runTimeoutMs, traceparent } = task.spec;
    const { fencingToken } = attempt;
    const assignment = {
      id,
      attempt: attempt.attempt,
      fencingToken,
      attemptToken: attempt.attemptToken,
      type,
      payload: saidIn(this.#formatOf(agent), payload),
      target,
      priority,
    };
    const timed: Assignment = runTimeoutMs === null ? assignment : { ...assignment, isTimed: true };
    return traceparent === undefined ? timed : { ...timed, traceparent };
  }

  /** True when the agent has it. */
  #settled(id: AgentId, box: Outbox, message: WorkMessage, outcome: InboxOutcome): boolean {
    if (outcome.kind === 'noResponders') this.#options.liveness.unreachable(id);
    if (outcome.kind !== 'reply') return false;
    const { reply } = outcome;
    if (reply.term > this.#options.term) this.#options.onHigherTerm();
    if (reply.incarnation !== message.to) return false;
    for (const { id: task, attempt } of message.assign) {
      if (box.assign.get(task as TaskId) === attempt) box.assign.delete(task as TaskId);
    }
    for (const each of message.abort) box.abort.delete(attemptKey(each.id, each.attempt));
    for (const { id: proposal } of message.vote) box.vote.delete(proposal as ProposalId);
    this.#options.liveness.answered(id);
    return true;
  }
}
