/**
 * Receives the leader's messages to this agent and answers them at once, whether or not this process leads. Work from an older
 * term or for another incarnation is dropped; the rest is passed to `AssignedWork`.
 *
 * The inbox subscribes during the join request so that the first assignment finds a subscriber. It answers nothing until the join
 * is accepted, because the leader may be probing another process that holds the same id.
 */
import { given } from '../../domain/base/fields.ts';
import type { Incoming, Subscription } from '../../ports.ts';
import { DEPTH_FORWARDED_MAX } from '../../wire/encoding/codec.ts';
import { validatorFor } from '../../wire/validation/validator.ts';
import { InboxSchema, type InboxReply, type WorkMessage } from '../../wire/messages/work.ts';
import { answer, mayAnswer } from '../messaging/respond.ts';
import type { AgentDependencies } from '../messaging/dependencies.ts';
import type { AssignedWork } from './assigned-work.ts';
import type { Standing } from './membership/heartbeat.ts';
import { withPayloads } from './payloads/replicated-payloads.ts';

export interface InboxOptions extends AgentDependencies {
  readonly standing: () => Pick<Standing, 'isLeading' | 'sequence' | 'replica'>;
  /** Highest term that this process has seen. */
  readonly term: () => number;
  /** `sequence` is an entry that the leader of `term` has committed. */
  readonly onTerm: (term: number, sequence?: number) => void;
  /** Receives current work for this incarnation, and resends its pending requests when a new leader is seen. */
  readonly assignedWork: Pick<AssignedWork, 'take' | 'askAgain'>;
}

// Values that the leader forwards are nested more deeply than in the original request.
const validator = validatorFor(InboxSchema, DEPTH_FORWARDED_MAX);

export class Inbox {
  readonly #options: InboxOptions;
  #subscription: Subscription | null = null;
  #isOpen = false;
  #hasJoined = false;
  /** Highest term of a message received on this inbox. */
  #servedTerm = 0;

  constructor(options: InboxOptions) {
    this.#options = options;
  }

  /** Starts answering. A leader does so even before it has joined. */
  open(as: 'member' | 'leader'): void {
    this.listen();
    this.#isOpen = true;
    this.#hasJoined ||= as === 'member';
  }

  /** Subscribes, but answers nothing until `open` is called. */
  listen(): void {
    const { bus, subjects, id } = this.#options;
    this.#subscription ??= bus.subscribe(subjects.inbox(id), (message) => this.#receive(message));
  }

  /** Unsubscribes, unless this process has joined or leads. Otherwise it would hide that the former holder of its id is gone. */
  ignore(): void {
    if (!this.#hasJoined && !this.#options.standing().isLeading) this.close();
  }

  close(): void {
    this.#isOpen = this.#hasJoined = false;
    this.#subscription?.close();
    this.#subscription = null;
  }

  #receive(message: Incoming): void {
    const { rejections, incarnation, standing, term, assignedWork } = this.#options;
    if (!this.#isOpen || !mayAnswer(message, null, this.#options)) return;
    const value = rejections.admit(validator, message);
    if (value === null) return;
    if (value.term > this.#servedTerm) {
      this.#servedTerm = value.term;
      assignedWork.askAgain();
    }
    const accepted = value.kind === 'work' ? this.#accept(value) : {};
    if (accepted === null) return;
    const { isLeading, sequence } = standing();
    const position = { term: term(), sequence };
    const reply: InboxReply = { incarnation, isLeading, term: position.term, sequence };
    answer(message, Object.assign(reply, accepted), position);
  }

  /** Returns what to add to the reply, or null if the work is for another incarnation, which must be the one to answer. */
  #accept(work: WorkMessage): Pick<InboxReply, 'hasPayloads' | 'evicted'> | null {
    const { incarnation, term, onTerm, assignedWork, standing, log } = this.#options;
    if (work.term < term()) return {};
    // Check this before `onTerm`: do not adopt a term from a sender that does not know this incarnation.
    if (work.to !== incarnation) {
      log.debug({ to: work.to }, 'work for another incarnation');
      return null;
    }
    onTerm(work.term, (work.resume?.at(-1) ?? work.assign.at(-1))?.attemptToken);
    const { work: complete, hasPayloads } = withPayloads(work, standing().replica);
    const evicted = complete === null ? undefined : assignedWork.take(complete);
    return given({ hasPayloads, evicted });
  }
}
