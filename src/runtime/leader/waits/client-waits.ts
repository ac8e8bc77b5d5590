/** Everything that clients wait for in one term. Each subject has sessions of its own, so a result needs the right to that subject. */
import type { Entry, LedgerEvent } from '../../../domain/base/events.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import type { InstanceWait, AnswerWait } from '../../../wire/messages/waits.ts';
import type { AwaitedResults } from '../dispatch/awaited-results.ts';
import { GatedSends } from './gated-sends.ts';
import { InstanceWaits } from './instance-waits.ts';
import { LongPolls } from './long-polls.ts';
import { OutcomeWaits } from './outcome-waits.ts';
import { WaitSessions, type SessionLeader } from './sessions.ts';
import { AnswerWaits } from './answer-waits.ts';
import { ArchivedAnswers } from './archived-answers.ts';
import type { ArchiveReader } from '../../archive/reader.ts';

export class ClientWaits {
  readonly instances: InstanceWaits;
  readonly outcomeSessions: WaitSessions<{ readonly id: string }>;
  readonly instanceSessions: WaitSessions<InstanceWait>;
  readonly answerSessions: WaitSessions<AnswerWait>;
  readonly longPolls: LongPolls;
  readonly gatedSends = new GatedSends();
  readonly #outcomes: OutcomeWaits;
  readonly #answers: AnswerWaits;
  readonly #awaited: AwaitedResults;

  constructor(leader: SessionLeader, state: FleetState, awaited: AwaitedResults, reader: ArchiveReader) {
    const { requestQueue, options } = leader;
    const { clock, author } = options;
    const { cold } = leader.queries;
    const outcomes = new OutcomeWaits(state, (id) => awaited.add({ replyTo: null }, [id], 0), cold.kept);
    const instances = new InstanceWaits(clock, state, author.term, cold.kept);
    this.#outcomes = outcomes;
    this.#awaited = awaited;
    this.instances = instances;
    this.outcomeSessions = new WaitSessions(leader, ({ id }, waiter) => outcomes.open(id as TaskId, waiter));
    this.instanceSessions = new WaitSessions(
      leader,
      (wait, waiter, message) => instances.open(wait, waiter, requestQueue.limitFor(message)),
      ({ sent }, open) => this.gatedSends.defer(sent, open),
    );
    const archived = new ArchivedAnswers({
      state,
      clock,
      reader,
      isOver: () => leader.phase === 'over',
      flush: () => this.answerSessions.flush(),
    });
    this.#answers = new AnswerWaits(state, archived);
    this.answerSessions = new WaitSessions(
      leader,
      (wait, waiter) => this.#answers.open(wait, waiter),
      ({ ticket }, open) => this.gatedSends.defer(ticket, open),
    );
    this.longPolls = new LongPolls({
      clock,
      cold,
      outcomes,
      instances,
      answers: this.#answers,
      requestQueue,
      awaited,
    });
  }

  /** Whether retention must keep the task for a client. */
  readonly isAwaited = (id: TaskId): boolean => this.#outcomes.has(id) || this.#awaited.has(id);

  applied(event: LedgerEvent): void {
    this.instances.observe(event);
    this.#answers.observe(event);
  }

  /** Call before an entry is sent. */
  sealed(): void {
    this.instances.flush();
    this.instanceSessions.flush();
    this.#answers.flush();
    this.answerSessions.flush();
  }

  committed({ events, at }: Entry): void {
    for (const event of events) this.#outcomes.observe(event, at);
    this.outcomeSessions.flush();
  }

  stop(): void {
    this.longPolls.stop();
    this.outcomeSessions.stop();
    this.instanceSessions.stop();
    this.answerSessions.stop();
    this.instances.stop();
  }
}
