/**
 * Chooses the agent that is asked for each open seat of a panel. The choice is not in the ledger: a new leader chooses again, and a seat's
 * first ballot counts. While seats are open they are reviewed every second, which covers every way in which agents come and go.
 */
import type { EventOf } from '../../../domain/base/events.ts';
import type { AgentId, ProposalId } from '../../../domain/base/ids.ts';
import { isPresent, presentMember, type Member, type Proposal } from '../../../domain/base/state.ts';
import { hasFilledItsSeat, settledByPanel } from '../../../domain/votes/panel.ts';
import { VOTER_SILENCE_MS } from '../../../domain/votes/silence.ts';
import { doubledMs } from '../../../lib/backoff.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';
import type { Clock } from '../../../ports.ts';
import { Timeout } from '../../messaging/timeout.ts';
import { canReceiveVote, demandsOfVote, voteRequest, type VoteItem } from './work-items.ts';
import type { ComposeOptions } from './work-message.ts';
import { Probation } from '../../../domain/placement/choice/failing/probation.ts';
import { matchSeats, rankForSeat } from '../../../domain/placement/choice/seat-ranking.ts';
import { offersSeat } from '../../../domain/votes/seat-holders.ts';
import { pauseAfterErrors } from './failed-voters.ts';

const REVIEW_MS = 1_000;
/** The longest delay after an error until another agent is asked. A request without an answer is repeated after this time too, which a busy voter ignores at first. */
const ASK_AGAIN_MS = 15_000;
/** The time until an agent on probation gets its first trial of the seat. */
const PROBATION_MS = 600_000;

interface SeatingOptions extends Pick<ComposeOptions, 'state' | 'featuresOf' | 'maxPayloadOf'> {
  readonly clock: Clock;
  readonly isSuspect: (agent: AgentId) => boolean;
  readonly ask: (agent: AgentId, item: VoteItem) => void;
  /** Takes back a request, and returns whether the agent had yet to acknowledge it. */
  readonly withdraw: (agent: AgentId, item: VoteItem) => boolean;
  readonly isUnacknowledged: (agent: AgentId, item: VoteItem) => boolean;
  readonly flush: () => void;
}

interface OverdueHolder extends Pick<Member, 'id' | 'incarnation'> {
  /** Monotonic time at which it was first asked. */
  readonly askedAt: number;
}

interface OpenSeat extends Required<VoteItem> {
  holder: Pick<Member, 'id' | 'incarnation'> | null;
  /** Monotonic time of the next request. */
  dueAt: number;
  /** Monotonic time at which the holder was first asked. */
  heldSince: number;
  /** Earlier holders that were too slow. They may still answer first. */
  readonly slow: AgentId[];
  /** The holders whose answer has been overdue, whether or not another agent could be asked. Null if there are none. */
  overdue: Map<AgentId, OverdueHolder> | null;
  isClosed: boolean;
  failures: number;
  /** For each agent that has failed this seat, the value of `failures` after its latest failure. */
  readonly failedAs: Map<string, number>;
  /** For each agent whose vote function has failed, how often, and until when its process is not asked. In monotonic time. */
  readonly pauses: Map<
    string,
    { readonly errors: number; readonly incarnation?: string; readonly until: number }
  >;
}

interface Vacancies {
  /** The open seats for which an agent is to be asked now. */
  readonly due: readonly OpenSeat[];
  readonly ableFor: (seat: string) => Member[];
  /** The agents that have a seat of the panel. */
  readonly seated: ReadonlySet<string | undefined>;
}

export class Seating {
  readonly #options: SeatingOptions;
  readonly #panels = new Map<ProposalId, readonly OpenSeat[]>();
  readonly #timer: Timeout;
  /** By the name of the seat. */
  readonly #probation = new Probation();
  #turn = 0;

  constructor(options: SeatingOptions) {
    this.#options = options;
    this.#timer = new Timeout(options.clock);
  }

  get hasOpenSeats(): boolean {
    return this.#panels.size > 0;
  }

  /** Whether a voter has been asked so lately that the review which finds it too slow may be yet to come, or will be asked again. */
  get awaitsVoter(): boolean {
    const { state, clock } = this.#options;
    const since = clock.now() - VOTER_SILENCE_MS - 2 * REVIEW_MS;
    return [...this.#panels.values()]
      .flat()
      .some(
        ({ id, seat, holder, heldSince, pauses }) =>
          (holder === null ? [...pauses.values()].some(({ until }) => until > since) : heldSince > since) &&
          state.proposals.get(id)?.ballots.has(seat) === false,
      );
  }

  /** Call when the opening of the proposal is committed, or a term starts. */
  open({ spec: { id, panel }, seatErrors }: Proposal): void {
    if (panel === undefined) return;
    const seats = panel.seats.map((seat): OpenSeat => {
      const error = seatErrors?.find((each) => each.seat === seat);
      const failedAs = new Map(error === undefined ? [] : [[error.agent, error.count]]);
      return {
        id,
        seat,
        holder: null,
        dueAt: -Infinity,
        heldSince: 0,
        slow: [],
        overdue: null,
        isClosed: false,
        failures: error?.count ?? 0,
        failedAs,
        pauses: new Map(
          error === undefined ? [] : [[error.agent, { errors: error.count, until: -Infinity }]],
        ),
      };
    });
    this.#panels.set(id, seats);
    this.#review([id]);
  }

  failed({ id, seat: name, agent }: EventOf<'seat.failed'>): void {
    const seat = this.#panels.get(id)?.find((each) => each.seat === name);
    if (seat?.holder?.id !== agent) return;
    const delayMs = doubledMs({ doublings: seat.failures, baseMs: REVIEW_MS / 4, maxMs: ASK_AGAIN_MS });
    const errors = (seat.pauses.get(agent)?.errors ?? 0) + 1;
    const until = this.#options.clock.now() + pauseAfterErrors(errors);
    seat.pauses.set(agent, { errors, incarnation: seat.holder.incarnation, until });
    this.#vacate(seat, seat.holder.id, delayMs);
  }

  /** The agents that may still be deciding. */
  awaitedIn({ spec, ballots }: Proposal): AgentId[] {
    const seats = this.#panels.get(spec.id) ?? [];
    return seats.flatMap(({ seat, holder, slow }) =>
      holder === null || ballots.get(seat)?.agent === holder.id ? slow : [...slow, holder.id],
    );
  }

  stop(): void {
    this.#timer.clear();
    this.#panels.clear();
  }

  #review(ids: Iterable<ProposalId>): void {
    const { state, clock, flush } = this.#options;
    const able = new Map<string, Member[]>();
    const ableFor = (seat: string): Member[] =>
      getOrMake(able, seat, () =>
        [...state.members.values()].filter((each) => each.status === 'alive' && this.#canFill(each, seat)),
      );
    for (const id of ids) {
      const proposal = state.proposals.get(id);
      for (const seat of this.#panels.get(id) ?? [])
        if (proposal?.ballots.has(seat.seat) === true) this.#close(seat, proposal);
      const seats = this.#panels.get(id)?.filter(({ seat }) => proposal?.ballots.has(seat) === false) ?? [];
      if (proposal === undefined || !awaitsPanel(proposal)) {
        for (const seat of seats) this.#close(seat, proposal);
        this.#panels.delete(id);
        continue;
      }
      for (const seat of seats) this.#checkHolder(seat, proposal);
      const due = seats.filter(({ holder, dueAt }) => holder === null && dueAt <= clock.now());
      const patienceMs = Math.min((proposal.spec.deadlineAt - proposal.openedAt) / 2, VOTER_SILENCE_MS);
      const overdue = seats.filter(
        ({ holder, heldSince }) => holder !== null && clock.now() - heldSince >= patienceMs,
      );
      if (due.length + overdue.length === 0) continue;
      const seated = new Set([
        ...Array.from(proposal.ballots.values(), ({ agent }) => agent),
        ...seats.flatMap(({ holder, slow }) => [holder?.id, ...slow]),
      ]);
      // In a distinct panel, an agent that stood in for a slow one could no longer fill a vacant seat.
      const vacant = proposal.spec.distinct === true ? seats.filter(({ holder }) => holder === null) : [];
      const isSpare = (member: Member): boolean => !vacant.some(({ seat }) => this.#canFill(member, seat));
      for (const seat of overdue) this.#askAnother(seat, ableFor(seat.seat).filter(isSpare), seated);
      if (due.length === 0) continue;
      this.#turn += 1;
      if (proposal.spec.distinct === true) this.#fillDistinct(proposal, seats, { due, ableFor, seated });
      else this.#fill(new Map(due.map((seat) => [seat, this.#preferred(seat, ableFor(seat.seat))])), seated);
    }
    if (this.#panels.size === 0 || this.#timer.isSet) return;
    this.#timer.set(REVIEW_MS, () => {
      this.#review(this.#panels.keys());
      flush();
    });
  }

  /** The agent that has filled the seat ends its probation. The others whose answer was overdue have let it down. */
  #close(seat: OpenSeat, proposal: Proposal | undefined): void {
    if (seat.isClosed) return;
    seat.isClosed = true;
    if (seat.overdue === null && this.#probation.isEmpty) return;
    const voter = proposal?.ballots.get(seat.seat)?.agent as AgentId | undefined;
    if (voter !== undefined) this.#probation.succeeded(voter, seat.seat);
    for (const { askedAt, ...agent } of seat.overdue?.values() ?? [])
      if (agent.id !== voter)
        this.#probation.failed(agent, seat.seat, this.#options.clock.now(), {
          firstTrialMs: PROBATION_MS,
          askedAt,
        });
  }

  /** If a suspect is dead, the only other agent for its seat may have filled another one by the time that is known. */
  readonly #isChosenLast = (member: Member, { seat }: OpenSeat): boolean =>
    this.#options.isSuspect(member.id) ||
    (!this.#probation.isEmpty && this.#probation.isChosenLast(member, seat, this.#options.clock.now()));

  /** An agent that has not been heard yet counts, so that the first one to be heard does not get all seats. Its request waits until then. */
  #canFill(member: Member, seat: string): boolean {
    if (!isPresent(member) || !offersSeat(member.profile, seat)) return false;
    return this.#options.featuresOf?.(member)?.includes('panels') ?? true;
  }

  /** A holder may have filled another seat, for which an earlier leader had asked it. */
  #checkHolder(seat: OpenSeat, proposal: Proposal): void {
    if (seat.holder === null) return;
    const { state, clock, withdraw } = this.#options;
    const member = presentMember(state, seat.holder);
    if (member === undefined || !this.#canFill(member, seat.seat) || hasFilledItsSeat(proposal, member.id))
      this.#vacate(seat, seat.holder.id);
    else if (seat.dueAt > clock.now()) return;
    else if (withdraw(member.id, seat) || this.#receivers(seat, [member]).length === 0)
      this.#vacate(seat, member.id);
    else this.#ask(seat, member);
  }

  /** A silent holder may hang, or only be slow. That doubt is no reason to give any agent a second seat. */
  #askAnother(seat: OpenSeat, able: readonly Member[], seated: Set<string | undefined>): void {
    if (seat.holder === null) return;
    (seat.overdue ??= new Map()).set(seat.holder.id, { ...seat.holder, askedAt: seat.heldSince });
    const [other] = this.#preferred(
      seat,
      able.filter(({ id }) => !seated.has(id)),
    );
    if (other === undefined) return;
    seat.slow.push(seat.holder.id);
    this.#vacate(seat, seat.holder.id);
    this.#ask(seat, other);
    seated.add(other.id);
  }

  #vacate(seat: OpenSeat, agent: AgentId, delayMs = 0): void {
    this.#options.withdraw(agent, seat);
    seat.holder = null;
    seat.dueAt = this.#options.clock.now() + delayMs;
    seat.failures += 1;
    seat.failedAs.set(agent, seat.failures);
  }

  #preferred(seat: OpenSeat, able: readonly Member[]): Member[] {
    return this.#ranked(seat, this.#receivers(seat, able));
  }

  #ranked(seat: OpenSeat, receivers: readonly Member[], rangeOf?: (member: Member) => number): Member[] {
    const isChosenLast = (each: Member): boolean => this.#isChosenLast(each, seat);
    return rankForSeat(receivers, seat.failedAs, this.#turn, isChosenLast, rangeOf);
  }

  /** Those that can be asked now, or have not been heard yet. The request for a seat is the same for every agent. */
  #receivers(seat: OpenSeat, members: readonly Member[]): Member[] {
    const { state, clock, featuresOf, maxPayloadOf } = this.#options;
    const request = members[0] === undefined ? null : voteRequest(state, members[0].id, seat);
    if (request === null) return [];
    const demands = demandsOfVote(request);
    return members.filter((member) => {
      const pause = seat.pauses.get(member.id);
      if (pause?.incarnation === member.incarnation && pause.until > clock.now()) return false;
      const maxPayload = maxPayloadOf?.(member) ?? null;
      return maxPayload === null || canReceiveVote(demands, maxPayload, featuresOf?.(member) ?? null);
    });
  }

  /** `seated` has the agents with another seat of this panel. A seat goes to one of them only if it has no other candidate. */
  #fill(candidates: ReadonlyMap<OpenSeat, readonly Member[]>, seated: ReadonlySet<string | undefined>): void {
    const matched = matchSeats(
      new Map(
        Array.from(candidates, ([seat, members]) => [seat, members.filter(({ id }) => !seated.has(id))]),
      ),
      this.#isChosenLast,
    );
    for (const [seat, [first]] of candidates) {
      const member = matched.get(seat) ?? first;
      if (member !== undefined) this.#ask(seat, member);
    }
  }

  /**
   * A seat goes only to an agent without another, and waits if there is none. So every such agent is a candidate, even one that has failed
   * the seat. An agent that was too slow for a seat stays a candidate for that one, since it may have restarted.
   */
  #fillDistinct(proposal: Proposal, open: readonly OpenSeat[], { due, ableFor, seated }: Vacancies): void {
    const rangeOf = (member: Member): number =>
      open.filter(({ seat }) => offersSeat(member.profile, seat)).length;
    const candidatesFor = (seat: OpenSeat): Member[] => {
      const free = ableFor(seat.seat).filter(
        ({ id }) => !seated.has(id) || (seat.slow.includes(id) && !hasFilledItsSeat(proposal, id)),
      );
      const receivers = this.#receivers(seat, free);
      return [...new Set([...this.#ranked(seat, receivers, rangeOf), ...receivers])];
    };
    const matched = matchSeats(new Map(due.map((seat) => [seat, candidatesFor(seat)])), this.#isChosenLast);
    const chosen = new Set(matched.values());
    const uncovered = open.filter(({ seat }) =>
      ableFor(seat).every((each) => seated.has(each.id) || chosen.has(each)),
    );
    // Without a spare agent, a stand-in would only leave another seat empty.
    const doubtful =
      uncovered.length === open.length
        ? []
        : uncovered.flatMap((seat) => {
            const { holder } = seat;
            const isUnconfirmed = holder !== null && this.#options.isUnacknowledged(holder.id, seat);
            const agent = isUnconfirmed ? this.#options.state.members.get(holder.id) : matched.get(seat);
            return agent === undefined ? [] : [{ seat, agent }];
          });
    // An agent may be dead without being suspect yet. So its only stand-in gets another seat after it has acknowledged its own.
    const precedes = (a: Member, b: Member): boolean =>
      (rangeOf(a) - rangeOf(b) || (a.id < b.id ? -1 : 0)) < 0;
    for (const [seat, member] of matched) {
      const isStandIn = doubtful.some(
        (each) => precedes(each.agent, member) && this.#canFill(member, each.seat.seat),
      );
      if (!isStandIn) this.#ask(seat, member);
    }
  }

  #ask(seat: OpenSeat, { id, incarnation }: Member): void {
    if (seat.holder === null) {
      seat.heldSince = this.#options.clock.now();
      this.#probation.assigned({ id, incarnation }, seat.seat, seat.heldSince);
    }
    seat.holder = { id, incarnation };
    seat.dueAt = this.#options.clock.now() + ASK_AGAIN_MS;
    this.#options.ask(id, seat);
  }
}

/** Only a distinct panel stops asking once its part is decided. In any other, people who have yet to vote get every seat's opinion. */
function awaitsPanel({ status, spec: { panel, distinct }, ballots }: Proposal): boolean {
  if (status !== 'open' || panel === undefined) return false;
  return distinct === true
    ? settledByPanel(panel, ballots) === null
    : panel.seats.some((seat) => !ballots.has(seat));
}
