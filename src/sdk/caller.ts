/**
 * Asks the leader, whoever it is: the same request again until it is answered, refused for good, or out of time.
 * A repeat is harmless: whatever changes something carries a key of its own. An answer of a lower term than that of
 * another answer comes from a leader that is none any more, and counts as no answer; so does one that is not of its
 * verb's shape, which is also counted.
 */
import { backoffMs } from '../lib/backoff.ts';
import { troubleIn } from '../domain/health/health.ts';
import { defaultSettings } from '../domain/settings/settings.ts';
import { ConclaveError, errorKinds, errorOf, problem, type Problem } from '../domain/model/errors.ts';
import type { Headers, Ports, RequestOutcome, Subscription, Outgoing } from '../ports.ts';
import { answered, type Answered } from '../runtime/messaging/answered.ts';
import type { Rejections } from '../runtime/messaging/rejections.ts';
import { answerDoor, isRead, type AnswerTo } from '../wire/verbs.ts';
import { contentTypes, encode } from '../wire/codec.ts';
import { answerHeaders, MAX_PAYLOAD_HEADER } from '../wire/messages.ts';
import type { Subjects } from '../wire/subjects.ts';
import type { ApiVerb } from '../wire/verbs.ts';
import { hearEvents } from './events.ts';
import { messageOf } from './request-body.ts';
import { atCall } from './stack.ts';
import { simplyWait, type Wait } from './wait.ts';

export interface CallerOptions {
  readonly ports: Pick<Ports, 'bus' | 'clock' | 'random'>;
  readonly subjects: Subjects;
  readonly rejections: Rejections;
  /** How long a call goes on trying. */
  readonly timeoutMs: number;
  /**
   * How much longer a call that names no time of its own waits for a leader, while agents are there that could lead.
   * Default 0.
   */
  readonly electionPatienceMs?: number;
  /** How long the fleet remembers the key of a call; the call is not retried after that. Default: the setting's. */
  readonly requestWindowMs?: number | undefined;
  readonly wait?: Wait;
  /** Why the ledger cannot be used, as far as this process can tell by itself; null: nothing is known against it. */
  readonly trouble?: () => string | null;
}

export interface AskOptions {
  /** How long this call goes on trying. Default: the caller's. */
  readonly timeoutMs?: number | undefined;
  /** How to wait for the answer. Default: the caller's way. */
  readonly wait?: Wait;
  /** Sent along with the request. */
  readonly headers?: Headers;
  /** After some refusals it ends, also if the same may be taken later, unless an earlier try may have been taken. Default false. */
  readonly isRefusedSoon?: boolean;
  /** For `vote` only: the person who votes, on the subject that is theirs. Throws `INVALID` when it is not a name. */
  readonly person?: string;
}

export interface Answer {
  readonly value: unknown;
  /** Term of the leader that answered. */
  readonly term: number;
  /** What the answer says is in the ledger up to here: who has read that far sees it. */
  readonly sequence: number;
}

/** How long one try waits on a fast network: a leader that dies with our request must not cost the whole time. */
const TRY_MS = 2_000;
/** Refusals of a call that ends soon. */
const REFUSALS_MAX = 3;
/** With less time left nothing is asked anew: the answer would come too late, and leave the caller in doubt. */
const LAST_TRY_MS = 100;
/** The last try is sent so much before its key may be forgotten: what is sent is not taken at once. */
const KEY_MARGIN_MS = 5_000;
/** A ledger that was made anew begins with term 1: after so long without the old one, that is believed. */
const TERM_REMEMBERED_MS = 30_000;
/** For the question why nobody leads, when the time for the call itself is over. */
const WHY_MS = 250;
const largeReads: ReadonlySet<ApiVerb> = new Set(['task', 'tasks', 'outcomes', 'proposal', 'proposals']);
const contentType = { 'Content-Type': contentTypes.columns };
/** For the end of the sentence that says why. */
export const NOT_DONE = '; it was not done';

type Unanswered = Exclude<Answered<Answer>, { readonly kind: 'answer' }>;

/** A call that was not answered yet, through all its tries. */
interface Call {
  readonly verb: ApiVerb;
  readonly message: Outgoing;
  /** The fleet is sure to know the key still, if it was sent before. */
  readonly isKnown: () => boolean;
  readonly resolve: (answer: Answer) => void;
  readonly reject: (error: ConclaveError) => void;
  readonly isRefusedSoon: boolean;
  /** Tries that somebody may have taken without saying so, the one under way among them. */
  triesInDoubt: number;
  /** Monotonic time at which it gives up. */
  deadline: number;
  /** It gives up at this time, whoever is about to lead. */
  readonly lastDeadline: number;
  /** Forgets the try that is under way. */
  forget: () => void;
}

export class Caller {
  readonly #options: CallerOptions;
  readonly #elections: Subscription;
  readonly #calls = new Set<Call>();
  /** Tries under way that a new leader should be asked instead. */
  readonly #tries = new Set<() => void>();
  /** Why nothing is asked any more; null: it is. */
  #end: Problem | null = null;
  /** Highest term that an answer told of, and when one of it was heard last. */
  #term = 0;
  #termAt = 0;

  constructor(options: CallerOptions) {
    this.#options = options;
    const { ports, subjects, rejections } = options;
    // Only a reason to ask anew: anybody can say it.
    this.#elections = hearEvents({ bus: ports.bus, subjects, rejections }, 'leader.elected', () => {
      for (const again of [...this.#tries]) again();
    });
  }

  /** Calls that are under way, and all that come, throw this problem. */
  close(why: Problem = problem('CLOSED', 'the connection to the fleet was closed')): void {
    if (this.#end !== null) return;
    this.#end = why;
    this.#elections.close();
    this.#tries.clear();
    for (const call of [...this.#calls]) {
      call.forget();
      call.reject(errorOf({ ...why, message: why.message + fateOf(call) }));
    }
  }

  /** The value of the leader's answer. Throws what `ask` throws. */
  async call<V extends ApiVerb>(verb: V, body: object, options: AskOptions = {}): Promise<AnswerTo<V>> {
    return (await this.ask(verb, body, options)).value as AnswerTo<V>;
  }

  /**
   * The leader's answer. Throws `NO_LEADER` when nobody led in time, `TIMEOUT` when somebody did but did not
   * answer, `NOBODY_ELECTABLE` when nobody is there whom a `trigger` could call to stand, `NO_NATS` while the
   * connection is down, `INVALID` and `TOO_LARGE` before sending, what `close` was told, or the leader's own refusal. A
   * call with a key of its own ends with `TIMEOUT`, however patient it is, before the fleet may have forgotten the key: a
   * repeat would be done twice.
   */
  async ask(verb: ApiVerb, body: object, options: AskOptions = {}): Promise<Answer> {
    if (this.#end !== null) throw errorOf(this.#end);
    const { ports, subjects, electionPatienceMs = 0 } = this.#options;
    const { person, wait = this.#options.wait ?? simplyWait } = options;
    const subject = person === undefined ? subjects.api(verb) : subjects.person(person);
    const deadline = ports.clock.now() + (options.timeoutMs ?? this.#options.timeoutMs);
    const data = messageOf(verb, body, ports.bus.payloadBytesMax);
    const limit = { [MAX_PAYLOAD_HEADER]: String(ports.bus.payloadBytesMax) };
    const answered = new Promise<Answer>((resolve, reject) => {
      const call: Call = {
        verb,
        message: { subject, data, headers: { ...options.headers, ...contentType, ...limit } },
        isKnown: 'key' in body ? this.#keyWindow() : () => true,
        resolve,
        reject,
        isRefusedSoon: options.isRefusedSoon === true,
        triesInDoubt: 0,
        deadline,
        lastDeadline: deadline + (options.timeoutMs === undefined ? electionPatienceMs : 0),
        forget: () => undefined,
      };
      this.#calls.add(call);
      this.#try(call, 1);
    });
    try {
      return await wait(answered);
    } catch (error) {
      throw atCall(error);
    }
  }

  /** Asks, and asks again until the call has an answer, a refusal that is for good, or no more time. */
  #try(call: Call, failures: number): void {
    if (this.#end !== null || !this.#calls.has(call)) return;
    const { bus, clock, random } = this.#options.ports;
    const { verb } = call;
    if (!call.isKnown()) {
      this.#fail(call, { kind: 'timeout' });
      return;
    }
    const timeoutMsMax = Math.max(1, call.deadline - clock.now());
    // Each retry of a read makes the leader send its answer again, which may be large and still on its way.
    const timeoutMs = Math.min(
      TRY_MS * (largeReads.has(verb) ? 2 ** Math.min(call.triesInDoubt, 2) : 1),
      timeoutMsMax,
    );
    const onLateReply = (heard: RequestOutcome): void => {
      const outcome = this.#read(verb, heard);
      if (outcome.kind === 'answer' && this.#calls.delete(call)) call.resolve(outcome.value);
    };
    call.triesInDoubt += 1;
    const forget = bus.request({ ...call.message, timeoutMs, timeoutMsMax, onLateReply }, (heard) => {
      this.#tries.delete(again);
      if (!this.#calls.has(call)) return;
      const outcome = this.#read(verb, heard);
      if (outcome.kind === 'answer') {
        this.#calls.delete(call);
        call.resolve(outcome.value);
        return;
      }
      if (outcome.kind !== 'timeout' && outcome.kind !== 'unusable') call.triesInDoubt -= 1;
      const delay = backoffMs({ failures, baseMs: 50, maxMs: 500, chance: random.next() });
      const isOver = clock.now() + delay + LAST_TRY_MS >= call.deadline;
      const mayEnd = call.isRefusedSoon && call.triesInDoubt === 0 && failures >= REFUSALS_MAX;
      const isFinal = outcome.kind === 'refused' && (mayEnd || !errorKinds[outcome.problem.code].isRetryable);
      if (isFinal) this.#fail(call, outcome);
      else if (isOver) this.#giveUp(call, outcome, failures);
      else clock.setTimeout(() => this.#try(call, failures + 1), delay);
    });
    const again = (): void => {
      forget();
      this.#tries.delete(again);
      this.#try(call, failures);
    };
    call.forget = forget;
    // The wish for an election is granted by the very event.
    if (verb !== 'trigger') this.#tries.add(again);
  }

  /** Whether a key that is sent for the first time now is sure to be known still; wall time goes on in a suspended machine. */
  #keyWindow(): () => boolean {
    const { ports, requestWindowMs = defaultSettings.requestWindowMs } = this.#options;
    const { clock } = ports;
    const windowMs = Math.max(requestWindowMs / 2, requestWindowMs - KEY_MARGIN_MS);
    const [begun, begunWall] = [clock.now(), clock.wallNow()];
    return () => Math.max(clock.now() - begun, clock.wallNow() - begunWall) < windowMs;
  }

  /**
   * Standbys know whether it is for the ledger that nobody leads: then no agent is to blame. If it is not, one of them is about
   * to lead, which is worth some more patience.
   */
  #giveUp(call: Call, outcome: Unanswered, failures: number): void {
    const { ports, subjects, timeoutMs } = this.#options;
    const isSilence = outcome.kind === 'noResponders' || outcome.kind === 'timeout';
    const known = this.#options.trouble?.() ?? null;
    if (!isSilence || known !== null || call.verb === 'status') {
      this.#fail(call, outcome, known);
      return;
    }
    const subject = subjects.api('status');
    const message = { subject, data: encode({}, 'msgpack'), headers: contentType, timeoutMs: WHY_MS };
    call.forget = ports.bus.request(message, (heard) => {
      const status = this.#read('status', heard);
      const trouble =
        status.kind === 'answer' ? troubleIn(status.value.value as AnswerTo<'status'>) : messageIn(status);
      const isHopeful = status.kind === 'answer' && trouble === null && outcome.kind === 'noResponders';
      if (isHopeful && ports.clock.now() < call.lastDeadline) {
        call.deadline = Math.min(call.lastDeadline, ports.clock.now() + timeoutMs);
        this.#try(call, failures);
      } else this.#fail(call, outcome, trouble);
    });
  }

  #fail(call: Call, outcome: Unanswered, trouble: string | null = null): void {
    this.#calls.delete(call);
    call.reject(failure(outcome, call, this.#options.subjects.fleet, trouble));
  }

  #read(verb: ApiVerb, outcome: RequestOutcome): Answered<Answer> {
    const { subjects, rejections } = this.#options;
    // A ballot may have another subject to try, so a publish that the broker forbids is not retried.
    if (verb === 'vote' && outcome.kind === 'timeout' && outcome.why !== undefined)
      return { kind: 'refused', problem: problem('FORBIDDEN', outcome.why) };
    const door = answerDoor(verb);
    const heard = answered(outcome, { door, subject: subjects.api(verb), rejections });
    if (outcome.kind !== 'reply' || heard.kind === 'unusable') return heard as Answered<never>;
    const term = numberIn(outcome.headers, answerHeaders.term);
    if (this.#isLate(term)) return { kind: 'timeout' };
    if (heard.kind !== 'answer') return heard;
    const sequence = numberIn(outcome.headers, answerHeaders.sequence);
    return { kind: 'answer', value: { value: heard.value, term, sequence } };
  }

  /** From a leader of the past. */
  #isLate(term: number): boolean {
    const now = this.#options.ports.clock.now();
    if (term < this.#term && now - this.#termAt < TERM_REMEMBERED_MS) return true;
    this.#term = term;
    this.#termAt = now;
    return false;
  }
}

function messageIn(outcome: Unanswered): string | null {
  return outcome.kind === 'refused' ? outcome.problem.message : null;
}

/** What is known of a change that was not answered, for the end of a sentence. */
function fateOf({ verb, triesInDoubt }: Call): string {
  if (isRead(verb)) return '';
  return triesInDoubt > 0 ? '; it may or may not have been done' : NOT_DONE;
}

/** 0 when it is not there, or is no number. */
function numberIn(headers: Headers, name: string): number {
  const value = Number(headers[name] ?? 0);
  return Number.isSafeInteger(value) && value > 0 ? value : 0;
}

function failure(outcome: Unanswered, call: Call, fleet: string, trouble: string | null): ConclaveError {
  const { verb } = call;
  switch (outcome.kind) {
    case 'refused': {
      const { code, message } = outcome.problem;
      // Refused now for what may pass: whether an earlier try was taken is not said.
      if (call.triesInDoubt === 0 || isRead(verb) || !errorKinds[code].isRetryable)
        return errorOf(outcome.problem);
      return new ConclaveError('TIMEOUT', message + fateOf(call));
    }
    case 'noResponders': {
      // Standbys answer this one too.
      if (verb === 'trigger') {
        const message = `fleet ${fleet} has no agent that could lead: ${trouble ?? 'start one'}`;
        return new ConclaveError('NOBODY_ELECTABLE', message);
      }
      const why = trouble ?? 'is an electable agent running? One that ended says why in its log';
      return new ConclaveError('NO_LEADER', `nobody leads fleet ${fleet}: ${why}${fateOf(call)}`);
    }
    case 'offline':
      return new ConclaveError('NO_NATS', `the connection to NATS is down${fateOf(call)}`);
    case 'unusable': {
      const message = `what answers ${verb} of fleet ${fleet} is no leader that is understood here: ${outcome.why.message}`;
      return new ConclaveError('TIMEOUT', message);
    }
    case 'timeout': {
      const why = trouble === null ? '' : `, since ${trouble}`;
      return new ConclaveError(
        'TIMEOUT',
        `no answer to ${verb} from fleet ${fleet} in time${why}${fateOf(call)}`,
      );
    }
  }
}
