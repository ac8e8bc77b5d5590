/**
 * An agent's ear for its leader, answered at once, by whoever leads or not. It drops work that is late or meant for another
 * process of this id; what is to be done with the rest is not its matter.
 *
 * It listens while the agent asks to be let in, so that the first work finds it, and is silent until then: another process may
 * hold the id, and be asked whether it is there.
 */
import type { Incoming, Subscription } from '../../ports.ts';
import { DEPTH_FORWARDED_MAX } from '../../wire/codec.ts';
import { doorFor } from '../../wire/door.ts';
import { InboxSchema, type InboxReply, type WorkMessage } from '../../wire/messages.ts';
import { answer, mayAnswer } from '../messaging/respond.ts';
import type { AgentSurroundings } from '../messaging/surroundings.ts';
import type { AssignedWork } from './assigned-work.ts';

export interface InboxOptions extends AgentSurroundings {
  readonly standing: () => Pick<InboxReply, 'isLeading' | 'sequence'>;
  /** Highest term that this process has heard of. */
  readonly term: () => number;
  readonly onTerm: (term: number) => void;
  /** Takes what is for this process and of the latest term, and asks anew when a new leader has spoken. */
  readonly assignedWork: Pick<AssignedWork, 'take' | 'askAnew'>;
}

// What the leader forwards stands deeper in its message than it stood in the sender's.
const door = doorFor(InboxSchema, DEPTH_FORWARDED_MAX);

export class Inbox {
  readonly #options: InboxOptions;
  #subscription: Subscription | null = null;
  #isOpen = false;
  /** Highest term whose leader has spoken to us. */
  #servedTerm = 0;

  constructor(options: InboxOptions) {
    this.#options = options;
  }

  /** Answers from now on. */
  open(): void {
    this.listen();
    this.#isOpen = true;
  }

  /** Hears what comes, and answers nothing before it is open. */
  listen(): void {
    const { bus, subjects, id } = this.#options;
    this.#subscription ??= bus.subscribe(subjects.inbox(id), (message) => {
      this.#receive(message);
    });
  }

  /** Listens no more, unless it is open. */
  ignore(): void {
    if (!this.#isOpen) this.close();
  }

  forgetTerms(): void {
    this.#servedTerm = 0;
  }

  close(): void {
    this.#isOpen = false;
    this.#subscription?.close();
    this.#subscription = null;
  }

  #receive(message: Incoming): void {
    const { rejections, incarnation, standing, term, assignedWork } = this.#options;
    if (!this.#isOpen || !mayAnswer(message, null, this.#options)) return;
    const value = rejections.admit(door, message);
    if (value === null) return;
    if (value.term > this.#servedTerm) {
      this.#servedTerm = value.term;
      assignedWork.askAnew();
    }
    if (value.kind === 'work' && !this.#accept(value)) return;
    const { isLeading, sequence } = standing();
    const voice = { term: term(), sequence };
    answer(message, { incarnation, isLeading, ...voice } satisfies InboxReply, voice);
  }

  /** False when it is meant for another process, which is to answer. */
  #accept(work: WorkMessage): boolean {
    const { incarnation, term, onTerm, assignedWork, log } = this.#options;
    if (work.term < term()) return true;
    // First: who does not know us tells us nothing of terms.
    if (work.to !== incarnation) {
      log.debug({ to: work.to }, 'work for another incarnation');
      return false;
    }
    onTerm(work.term);
    assignedWork.take(work);
    return true;
  }
}
