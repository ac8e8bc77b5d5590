/**
 * Sends the leader's messages to agents: assignments, aborts, notices of cleanups, vote requests and probes. Work is derived from committed state and
 * resent until acknowledged, so a new leader only has to derive it again. Duplicates are harmless, because every item names its
 * attempt and every message its target incarnation. An agent with the feature `pipelining` may have several messages unanswered.
 */
import { ACTOR_MESSAGE } from '../../../domain/base/actor-tasks.ts';
import type { AttemptEnd, LedgerEvent } from '../../../domain/base/events.ts';
import { isElector } from '../../../domain/votes/decide-proposals.ts';
import type { AgentId, Incarnation, ProposalId, TaskId } from '../../../domain/base/ids.ts';
import { mayBeUndelivered } from '../../../domain/placement/own-starts.ts';
import { waitingAloneOn } from '../../../domain/tasks/running-alone.ts';
import {
  attemptKey,
  currentAttempt,
  isPresent,
  type Member,
  type Proposal,
  type Task,
} from '../../../domain/base/state.ts';
import { contentTypes, encode, type Format } from '../../../wire/encoding/codec.ts';
import {
  CANCELLED,
  NOT_ASSIGNED,
  type Abort,
  type InboxMessage,
  type InboxReply,
  type WorkMessage,
} from '../../../wire/messages/work.ts';
import type { Liveness } from '../watches/liveness.ts';
import { askInbox, RESEND_MS, type InboxCaller, type InboxOutcome } from '../../messaging/inbox-call.ts';
import { acknowledge, needsNotice, type Outbox } from './work-items.ts';
import { composeWork, type ComposeOptions } from './work-message.ts';
import { ActorOrder } from './actor-order.ts';
import { MailWatch } from './mail-watch.ts';
import { RequestWindow } from '../../messaging/request-window.ts';
import { Timeout } from '../../messaging/timeout.ts';
import { ABANDONED, DROPPED, moved, NO_PROGRESS, OVER, TOO_LONG } from './aborts.ts';
import { EVERYTHING } from '../../../domain/limits/scopes.ts';
import { voteKey } from '../../../wire/messages/votes.ts';
import { Seating } from './seating.ts';
import { FailedVoters } from './failed-voters.ts';
import { awaitedVoters, SilentVoters } from './silent-voters.ts';

export interface DispatchOptions extends InboxCaller, Omit<ComposeOptions, 'bus'> {
  /** That of this process. Another process may hold the same id, and then its work must go through NATS. */
  readonly incarnation: Incarnation;
  /** Notified of how each inbox responds. */
  readonly liveness: Pick<Liveness, 'answered' | 'unanswered' | 'unreachable' | 'stateOf'>;
  /** An agent replied with a higher term, so ours may be over. */
  readonly onHigherTerm: () => void;
}

const headers = { 'Content-Type': contentTypes.json };

export class Dispatch {
  readonly mailWatch: MailWatch;
  readonly #options: DispatchOptions;
  readonly #boxes = new Map<AgentId, Outbox>();
  readonly #ready = new Set<AgentId>();
  /** Agents being emptied for a task that must run alone. It is sent once nothing else runs there. */
  readonly #emptied = new Set<AgentId>();
  readonly #expected = new Map<TaskId, number>();
  readonly #actorOrder: ActorOrder;
  readonly #seating: Seating;
  readonly #failedVoters: FailedVoters;
  readonly #silentVoters: SilentVoters;
  /** Ends the wait of an actor for its turn, even if no further entry is committed. */
  readonly #turnTimer: Timeout;
  #isStopped = false;
  /** Whether the committed state has a hold. The assignments in a backup may be for a process that is still there. */
  #isHeld: boolean;

  constructor(options: DispatchOptions) {
    this.#options = { ...options, isHeld: () => this.#isHeld };
    this.#isHeld = options.state.hold !== null;
    this.mailWatch = new MailWatch(options.state);
    this.#actorOrder = new ActorOrder(options.state);
    this.#turnTimer = new Timeout(options.clock);
    this.#seating = new Seating({
      ...options,
      isSuspect: (agent) => options.liveness.stateOf(agent) === 'suspect',
      ask: (agent, item) => this.#box(agent).vote.set(voteKey(item), item),
      withdraw: (agent, item) => this.#boxes.get(agent)?.vote.delete(voteKey(item)) === true,
      isUnacknowledged: (agent, item) => this.#boxes.get(agent)?.vote.has(voteKey(item)) === true,
      flush: () => this.flush(),
    });
    const askAgain = (agent: AgentId, id: ProposalId): void => {
      this.#box(agent).vote.set(id, { id });
      this.flush();
    };
    this.#failedVoters = new FailedVoters(options.state, options.clock, askAgain);
    this.#silentVoters = new SilentVoters(options.state, options.clock, (agent, id) => {
      if (!this.#failedVoters.isBackingOff(agent, id)) askAgain(agent, id);
    });
    for (const member of options.state.members.values()) this.#derive(member);
    for (const proposal of options.state.proposals.values()) {
      if (proposal.status === 'open') this.#askForVotes(proposal.spec.id);
    }
  }

  get seating(): Pick<Seating, 'hasOpenSeats' | 'awaitsVoter'> {
    return this.#seating;
  }

  /** A committed event. Call `flush` after the last one of an entry. */
  observe(event: LedgerEvent, sequence = Infinity): void {
    switch (event.type) {
      case 'task.assigned':
        if (this.#expected.get(event.id) === event.attempt) this.#expected.delete(event.id);
        this.#box(event.agent).assign.set(event.id, event.attempt);
        this.#actorOrder.note(event.id);
        break;
      case 'member.joined':
        this.#askForVotesOf(event.id);
        this.#abortSurvivors(event.id);
        break;
      case 'task.cancelling':
        this.#abortCurrent(event.id, CANCELLED);
        break;
      case 'task.moving':
        this.#abortAttempt(event.id, event.attempt, moved(event.cause));
        break;
      case 'task.messaged':
        if (event.messageType === ACTOR_MESSAGE) this.#tellListener(event.id);
        break;
      case 'task.cleanupStarted':
        this.#actorOrder.note(event.id);
        this.#tellCleanup(event.id);
        break;
      case 'task.attemptResumed':
        // A cleanup that began later is told when its own event is committed.
        if ((this.#options.state.tasks.get(event.id)?.durable?.cleanup?.sequence ?? Infinity) <= sequence)
          this.#tellCleanup(event.id);
        break;
      case 'task.attemptFailed':
      case 'task.failed':
        if (event.lingers) this.#abortEnded(event.id, event.end);
        break;
      case 'task.callDropped':
        // If this message is lost with its leader, the agent's next heartbeat leads to the same abort.
        this.#abortAttempt(event.id, event.stopped, DROPPED);
        break;
      case 'hang.abandoned':
        this.#abortAttempt(event.id, event.attempt, ABANDONED);
        break;
      case 'proposal.opened':
        this.#askForVotes(event.proposal.id);
        break;
      case 'electorate.taken':
        this.#askForVotes(event.id);
        break;
      case 'electorate.changed':
        this.#askElector(event.to?.id as AgentId | undefined, this.#options.state.proposals.get(event.id));
        break;
      case 'seat.failed':
        this.#seating.failed(event);
        this.#failedVoters.failed(event);
        break;
      case 'proposal.decided':
        this.#tellVoters(event.id);
        this.#failedVoters.close(event.id);
        this.#silentVoters.close(event.id);
        break;
      case 'fleet.held':
        this.#isHeld = true;
        break;
      case 'work.resumed':
        if (event.id !== EVERYTHING || !this.#isHeld) break;
        this.#isHeld = false;
        for (const id of this.#boxes.keys()) this.#ready.add(id);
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

  /** Tells the agent to stop this attempt's handler. */
  abort(agent: AgentId, attempt: { readonly id: string; readonly attempt: number }, why: Abort): void {
    this.#box(agent).abort.set(attemptKey(attempt.id, attempt.attempt), why);
  }

  /** Tells an incarnation that it is not a member and must rejoin. Not retried: its next heartbeat triggers this again. */
  tellUnknown(agent: AgentId, incarnation: string): void {
    const { bus, subjects, term } = this.#options;
    const none = { assign: [], abort: [], vote: [] };
    const message: WorkMessage = { kind: 'work', term, to: incarnation, ...none, isUnknown: true };
    bus.publish({ subject: subjects.inbox(agent), data: encode(message, 'json'), headers });
  }

  /** `voting` is from a heartbeat. This replaces the notices that were lost with a leader, or while the agent was taken for dead. */
  checkVoting(agent: AgentId, voting: readonly string[]): void {
    for (const id of voting)
      if (this.#options.state.proposals.get(id as ProposalId)?.status !== 'open') this.#tellClosed(agent, id);
    this.flush();
  }

  /** Notes an assignment that is decided but not yet committed. */
  expect(task: TaskId, attempt: number): void {
    this.#expected.set(task, attempt);
  }

  /** Whether the agent has acknowledged the assignment. */
  isDelivered(agent: AgentId, task: TaskId): boolean {
    return !this.#expected.has(task) && this.#boxes.get(agent)?.assign.has(task) !== true;
  }

  /** Whether the assignment is committed but not yet acknowledged. */
  isUndelivered(agent: AgentId, task: TaskId): boolean {
    return this.#boxes.get(agent)?.assign.has(task) === true;
  }

  /** Call when a heartbeat lists the task's current attempt. The assignment then needs no acknowledgement. */
  confirmDelivery(agent: AgentId, task: TaskId): void {
    this.#boxes.get(agent)?.assign.delete(task);
  }

  /** Call when the agent has announced its maximum payload. Items held back until then go out with the next `flush`. */
  release(id: AgentId): void {
    if (this.#boxes.has(id)) this.#ready.add(id);
  }

  flush(): void {
    for (const task of this.mailWatch.takeMailed()) this.tellMail(task);
    for (const id of this.#emptied) this.#ready.add(id);
    this.#emptied.clear();
    for (const id of this.#actorOrder.waiting) this.#ready.add(id);
    this.#actorOrder.waiting.clear();
    this.#actorOrder.prune();
    for (const id of this.#ready) this.#send(id);
    this.#ready.clear();
  }

  /** Asks an agent whether it is alive, and as which incarnation. */
  probe(id: AgentId, timeoutMs: number, done: (outcome: InboxOutcome) => void): void {
    const message: InboxMessage = { kind: 'probe', term: this.#options.term };
    const format = this.#formatOf(id);
    askInbox(this.#options, { id, data: encode(message, format), format, timeoutMs }, (outcome) => {
      if (!this.#isStopped) done(outcome);
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#turnTimer.clear();
    this.#seating.stop();
    this.#failedVoters.stop();
    this.#silentVoters.stop();
    this.#boxes.clear();
    this.#expected.clear();
  }

  #derive(member: Member): void {
    if (!isPresent(member)) return;
    for (const id of member.held) {
      const task = this.#options.state.tasks.get(id);
      if (task !== undefined && mayBeUndelivered(this.#options.state, task))
        this.#box(member.id).assign.set(id, task.attempt);
      if (task?.daemon?.move !== undefined) this.#abortCurrent(id, moved(task.daemon.move.cause));
      if (task?.status === 'cancelling') this.#abortCurrent(id, CANCELLED);
      this.#tellCleanup(id);
      this.#actorOrder.note(id);
      if ((task?.durable?.sent ?? 0) > 0) this.#tellListener(id);
    }
    for (const key of member.lingering) this.#box(member.id).abort.set(key, OVER);
  }

  /** Call only when the start of the task's cleanup, if there is one, is committed. */
  #tellCleanup(id: TaskId): void {
    const task = this.#options.state.tasks.get(id);
    const attempt = task === undefined ? undefined : currentAttempt(task);
    if (attempt?.end === null && needsNotice(task)) this.#box(attempt.agent).cleanup.set(id, attempt.attempt);
  }

  /** The listener of a statechart is told of every message, whether or not it has fetched any. */
  #tellListener(id: TaskId): void {
    const task = this.#options.state.tasks.get(id);
    if (task?.spec.parent?.actor === 'listener') this.tellMail(task);
  }

  /** A notice has no content, and the answer to the fetch that follows it waits for the commit. */
  tellMail(task: Task): void {
    const attempt = currentAttempt(task);
    if (attempt?.end === null)
      this.#box(attempt.agent).mail.set(task.spec.id, { attempt: attempt.attempt, isSent: false });
  }

  /** Aborts the handlers still running on a member that was declared dead and has rejoined. */
  #abortSurvivors(id: AgentId): void {
    for (const key of this.#options.state.members.get(id)?.lingering ?? [])
      this.#box(id).abort.set(key, NOT_ASSIGNED);
  }

  #abortCurrent(id: TaskId, why: Abort): void {
    const task = this.#options.state.tasks.get(id);
    const attempt = task === undefined ? undefined : currentAttempt(task);
    if (attempt === undefined) return;
    const lingering = this.#options.state.members.get(attempt.agent)?.lingering;
    if (attempt.end === null || lingering?.has(attemptKey(id, attempt.attempt)) === true)
      this.abort(attempt.agent, { id, attempt: attempt.attempt }, why);
  }

  /** Aborts the attempt that the event ended. The state may already hold a later attempt, or have dropped the task. */
  #abortEnded(id: TaskId, end: AttemptEnd | null): void {
    const task = this.#options.state.tasks.get(id);
    if (task === undefined) this.#abortLingering(id);
    const attempt = task?.attempts.findLast((each) => each.end === end);
    const why = task?.daemon === undefined ? TOO_LONG : NO_PROGRESS;
    if (attempt !== undefined) this.abort(attempt.agent, { id, attempt: attempt.attempt }, why);
  }

  #abortAttempt(id: TaskId, number: number | undefined, why: Abort): void {
    const attempt = this.#options.state.tasks.get(id)?.attempts.findLast((each) => each.attempt === number);
    if (attempt !== undefined) this.abort(attempt.agent, { id, attempt: attempt.attempt }, why);
  }

  #askForVotes(id: ProposalId): void {
    const proposal = this.#options.state.proposals.get(id);
    if (proposal === undefined) return;
    this.#seating.open(proposal);
    for (const agent of awaitedVoters(this.#options.state, proposal)) {
      this.#box(agent).vote.set(id, { id });
      this.#silentVoters.asked(proposal);
    }
  }

  /** Tells the agents whose vote function may still be running. */
  #tellVoters(id: ProposalId): void {
    const proposal = this.#options.state.proposals.get(id);
    if (proposal === undefined) return;
    for (const voter of proposal.spec.electorate)
      if (!proposal.ballots.has(voter.id)) this.#tellClosed(voter.id as AgentId, id);
    for (const agent of this.#seating.awaitedIn(proposal)) this.#tellClosed(agent, id);
  }

  #tellClosed(agent: AgentId, id: string): void {
    const { state, featuresOf } = this.#options;
    const member = state.members.get(agent);
    if (member !== undefined && isPresent(member) && featuresOf?.(member)?.includes('panels') === true)
      this.#box(agent).closedVotes.set(id, null);
  }

  /** Aborts any remaining handlers of a task that has been dropped. */
  #abortLingering(id: TaskId): void {
    for (const member of this.#options.state.members.values()) {
      for (const key of member.lingering) {
        if (key.startsWith(`${id}/`)) this.#box(member.id).abort.set(key, TOO_LONG);
      }
    }
  }

  /** A rejoining agent is asked again, because its outbox was deleted when it left or died. */
  #askForVotesOf(id: AgentId): void {
    for (const proposal of this.#options.state.proposals.values()) this.#askElector(id, proposal);
  }

  #askElector(id: AgentId | undefined, proposal: Proposal | undefined): void {
    if (id === undefined || proposal?.status !== 'open') return;
    const { spec, ballots } = proposal;
    if (ballots.has(id) || !isElector(spec, id)) return;
    this.#box(id).vote.set(spec.id, { id: spec.id });
    this.#silentVoters.asked(proposal);
  }

  #box(id: AgentId): Outbox {
    this.#ready.add(id);
    let box = this.#boxes.get(id);
    if (box === undefined) {
      box = {
        assign: new Map(),
        abort: new Map(),
        cleanup: new Map(),
        mail: new Map(),
        vote: new Map(),
        closedVotes: new Map(),
        window: new RequestWindow(),
        evicted: new Set(),
      };
      this.#boxes.set(id, box);
    }
    return box;
  }

  #send(id: AgentId): void {
    const box = this.#boxes.get(id);
    if (box === undefined || !box.window.hasCapacity || this.#isStopped) return;
    const { state, featuresOf } = this.#options;
    const member = state.members.get(id);
    if (member === undefined || !isPresent(member)) return;
    if (!box.window.isEmpty && featuresOf?.(member)?.includes('pipelining') !== true) return;
    if (waitingAloneOn(state, member) !== null) this.#emptied.add(id);
    const composed = composeWork(this.#options, member, box, this.#actorOrder);
    if (this.#actorOrder.waiting.has(id) && !this.#turnTimer.isSet)
      this.#turnTimer.set(RESEND_MS, () => this.flush());
    if (composed === null) return;
    const { clock } = this.#options;
    const { message, data, format } = composed;
    const flight = box.window.sent(message, data.length);
    for (const each of message.mail ?? [])
      box.mail.set(each.id as TaskId, { attempt: each.attempt, isSent: true });
    const sentAt = clock.now();
    const onLateReply = (reply: InboxReply): void => {
      if (this.#boxes.get(id) === box) this.#settled(id, box, message, { kind: 'reply', reply });
    };
    const mayStayLocal = message.to === this.#options.incarnation;
    const isBehindAnother = (): boolean => box.window.flights[0] !== flight;
    const request = { id, data, format, timeoutMs: RESEND_MS, onLateReply, mayStayLocal, isBehindAnother };
    askInbox(this.#options, request, (outcome) => {
      if (this.#isStopped || this.#boxes.get(id) !== box) return;
      box.window.ended(flight);
      if (outcome.kind === 'timeout') this.#options.liveness.unanswered(id, sentAt);
      if (this.#settled(id, box, message, outcome)) {
        this.#send(id);
        return;
      }
      box.window.failed();
      clock.setTimeout(() => {
        this.#send(id);
      }, RESEND_MS / 4);
    });
  }

  /** The encoding that the agent requested when it joined. */
  #formatOf(id: AgentId): Format {
    return this.#options.state.members.get(id)?.profile.encoding ?? 'json';
  }

  /** Processes the outcome of a send. Returns true if the agent replied, so that the next message can follow. */
  #settled(id: AgentId, box: Outbox, message: WorkMessage, outcome: InboxOutcome): boolean {
    if (outcome.kind === 'noResponders') this.#options.liveness.unreachable(id);
    if (outcome.kind !== 'reply') return false;
    const { reply } = outcome;
    if (reply.term > this.#options.term) this.#options.onHigherTerm();
    if (reply.incarnation !== message.to) return false;
    if (reply.hasPayloads !== undefined) box.payloadHolder = reply.hasPayloads ? message.to : null;
    if (reply.hasPayloads !== false || !message.assign.some((each) => each.isPayloadOmitted))
      acknowledge(box, message, reply.evicted);
    else box.window.failed();
    this.#options.liveness.answered(id);
    return true;
  }
}
