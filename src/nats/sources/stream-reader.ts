/** The port `StreamReader` on plain JetStream requests, so that any connection will do. The server keeps nothing that a source depends on. */
import { given } from '../../domain/base/fields.ts';
import type {
  StreamBatch,
  StreamMessage,
  UserStreamFacts,
  StreamReader,
  StreamTrouble,
  WantedStream,
  RequestOutcome,
} from '../../ports.ts';
import { NatsBus } from '../bus/bus.ts';
import type { NatsConnection } from '../connection/client.ts';
import { pullSubject } from '../ledger/pull-batches.ts';
import type { NatsLog } from '../log.ts';
import { realRandom } from '../random.ts';
import {
  isFault,
  numberAt,
  objectAt,
  readOutcome,
  subjectInDomain,
  whyNot,
  type Json,
} from '../streams/jetstream-api.ts';
import { NANOSECONDS, PullConsumer } from './pull.ts';
import { coversSubject } from '../../lib/subject-filter.ts';
import { safeFilters, traitsOf } from './stream-traits.ts';

const REQUEST_MS = 3_000;
/** A read goes on for this long while it gets no wanted message. */
const IDLE_MS = 2_000;
/** The server removes a consumer that has not been pulled from for this long. */
const INACTIVE_MS = 30_000;

interface Link {
  readonly bus: NatsBus;
  readonly log: NatsLog;
  readonly inboxPrefix: string | undefined;
  readonly jetstreamDomain: string | undefined;
}

type Answer = { readonly kind: 'answer'; readonly body: Json } | StreamTrouble;

/** `agent` is the agent's own connection. */
export function openStreamReader(agent: Link, wanted: WantedStream): StreamReader {
  const { jetstreamDomain } = wanted;
  // Both clients keep the options of `connect` in this field, which their types do not declare.
  const connection = wanted.connection as
    | (NatsConnection & { readonly options?: { readonly inboxPrefix?: string } })
    | undefined;
  if (connection === undefined)
    return new NatsStreamReader({ ...agent, ...given({ jetstreamDomain }) }, wanted);
  const { log } = agent;
  const inboxPrefix = connection.options?.inboxPrefix;
  const bus = new NatsBus(connection, {
    log,
    isBrought: true,
    refused: ({ operation, subject }) => {
      if (operation === 'subscription' && subject.startsWith(`${inboxPrefix ?? '_INBOX'}.`))
        reader.isInboxRefused = true;
      return 'handled';
    },
    ...given({ inboxPrefix }),
  });
  const reader = new NatsStreamReader({ bus, log, inboxPrefix, jetstreamDomain }, wanted);
  return reader;
}

class NatsStreamReader implements StreamReader {
  /** The server has refused a subscription to replies, and no reply has come since. */
  isInboxRefused = false;
  readonly #link: Link;
  readonly #wanted: WantedStream;
  #consumer: PullConsumer | null = null;
  /** The latest description of the stream, as the server has sent it. */
  #info: Json = {};
  /** Of a consumer. One is enough, unless the account has no tier for that. */
  #replicas = 1;
  #isClosed = false;
  #isHurried = false;

  constructor(link: Link, wanted: WantedStream) {
    this.#link = link;
    this.#wanted = wanted;
  }

  async describe(): Promise<UserStreamFacts | StreamTrouble> {
    const answer = await this.#call(`STREAM.INFO.${this.#wanted.stream}`);
    if (answer.kind === 'trouble') return answer;
    const { body } = answer;
    const [state, config] = [objectAt(body, 'state'), objectAt(body, 'config')];
    const [first, last] = [numberAt(state, 'first_seq'), numberAt(state, 'last_seq')];
    const [created, retention] = [body['created'], config['retention']];
    const now = Date.parse(String(body['ts']));
    const hasNumbers = first !== null && last !== null && !Number.isNaN(now);
    if (!hasNumbers || typeof created !== 'string' || typeof retention !== 'string')
      return this.#trouble('its description is malformed');
    // Without a leader every replica answers, however far behind it is.
    const { leader, raft_group: group } = objectAt(body, 'cluster');
    if ((numberAt(config, 'num_replicas') ?? 1) > 1 && leader === undefined)
      return this.#trouble('it has no leader');
    this.#info = body;
    const identity = { created, ...(typeof group === 'string' && { group }) };
    return {
      kind: 'stream',
      ...identity,
      first: Math.max(1, first),
      last,
      retention,
      now,
      ...traitsOf(body),
    };
  }

  async lastBefore(ageMs: number): Promise<number | StreamTrouble> {
    const stream = await this.describe();
    if (stream.kind === 'trouble') return stream;
    // Only the server's own clock can be compared with the times of its messages.
    const time = stream.now - ageMs;
    if (stream.first > stream.last || Date.parse(String(objectAt(this.#info, 'state')['last_ts'])) <= time)
      return stream.last;
    this.#drop();
    const name = newName();
    const answer = await this.#create(name, {
      deliver_policy: 'by_start_time',
      opt_start_time: new Date(time + 1).toISOString(),
    });
    if (answer.kind === 'trouble') return answer;
    this.#delete(name);
    return (
      numberAt(objectAt(answer.body, 'delivered'), 'stream_seq') ??
      this.#trouble('the description of its consumer is malformed')
    );
  }

  async read(after: number): Promise<StreamBatch | StreamTrouble> {
    const consumer = await this.#consumerAt(after);
    if ('kind' in consumer) return consumer;
    const isContinued = consumer.hasAnswered;
    const messages = await this.#pullMatching(consumer);
    this.#isHurried = false;
    const { scanned, pending, fault } = consumer;
    if (messages.length === 0 && fault !== null) {
      // The bus can attribute a missing permission only to a request of its own.
      const probe = consumer.hasAnswered
        ? null
        : await this.#callConsumer('MSG.NEXT', consumer.facts.name, { batch: 1, no_wait: true });
      return probe?.kind === 'trouble' && probe.cause === 'forbidden' ? probe : this.#trouble(fault);
    }
    // A replica that is cut off from the stream's leader looks idle. The next consumer may get another.
    if (scanned === after && after < (numberAt(objectAt(this.#info, 'state'), 'last_seq') ?? 0)) this.#drop();
    const gaps = consumer.facts.hasFilter ? undefined : consumer.gaps.splice(0);
    return { kind: 'batch', messages, scanned, pending, isContinued, ...given({ gaps }) };
  }

  hurry(): void {
    this.#isHurried = true;
  }

  async count(after: number): Promise<number | StreamTrouble> {
    const consumer = await this.#consumerAt(after);
    if ('kind' in consumer) return consumer;
    const answer = await this.#callConsumer('INFO', consumer.facts.name);
    return answer.kind === 'trouble' ? answer : (numberAt(answer.body, 'num_pending') ?? 0);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#drop();
    if (this.#wanted.connection !== undefined) void this.#link.bus.close();
  }

  /** A stream may set a lower limit, and refuses a consumer that exceeds it. */
  get #inactiveMs(): number {
    const limit = numberAt(objectAt(objectAt(this.#info, 'config'), 'consumer_limits'), 'inactive_threshold');
    return Math.min(INACTIVE_MS, Math.floor((limit ?? Infinity) / NANOSECONDS));
  }

  get #filters(): readonly string[] {
    return safeFilters(this.#info, this.#wanted.subjects);
  }

  async #pullMatching(consumer: PullConsumer): Promise<StreamMessage[]> {
    const { subjects } = this.#wanted;
    const until = performance.now() + IDLE_MS;
    for (;;) {
      const all = await consumer.pull();
      const matching = consumer.facts.isWider
        ? all.filter(({ subject }) => subjects.some((each) => coversSubject(each, subject)))
        : all;
      const isOver = this.#isHurried || consumer.fault !== null || performance.now() >= until;
      if (matching.length > 0 || isOver) return matching;
    }
  }

  async #consumerAt(after: number): Promise<PullConsumer | StreamTrouble> {
    const known = this.#consumer;
    if (
      known?.scanned === after &&
      known.fault === null &&
      known.facts.hasFilter === this.#filters.length > 0 &&
      performance.now() - known.usedAt < this.#inactiveMs / 2
    )
      return known;
    this.#drop();
    const described = 'config' in this.#info ? null : await this.describe();
    if (described?.kind === 'trouble') return described;
    const { stream } = this.#wanted;
    const subjects = this.#filters;
    const { bus, inboxPrefix = '_INBOX', jetstreamDomain } = this.#link;
    const name = newName();
    const filter = subjects.length > 1 ? { filter_subjects: subjects } : { filter_subject: subjects[0] };
    const answer = await this.#create(name, {
      deliver_policy: 'by_start_sequence',
      opt_start_seq: after + 1,
      ...filter,
    });
    if (answer.kind === 'trouble') return answer;
    const consumer = new PullConsumer(bus, {
      name,
      after,
      inbox: `${inboxPrefix}.${name}`,
      pullSubject: subjectInDomain(pullSubject(stream, name), jetstreamDomain),
      batchMax: numberAt(objectAt(answer.body, 'config'), 'max_batch'),
      isWider: subjects !== this.#wanted.subjects,
      hasFilter: subjects.length > 0,
    });
    this.#consumer = consumer;
    if (this.#isClosed) this.#drop();
    return consumer;
  }

  #create(name: string, start: Json): Promise<Answer> {
    const config = {
      ...start,
      name,
      ack_policy: 'none',
      mem_storage: true,
      num_replicas: this.#replicas,
      inactive_threshold: this.#inactiveMs * NANOSECONDS,
    };
    return this.#callConsumer('CREATE', name, { stream_name: this.#wanted.stream, action: 'create', config });
  }

  #drop(): void {
    if (this.#consumer === null) return;
    this.#consumer.close('the reader has closed its consumer');
    this.#delete(this.#consumer.facts.name);
    this.#consumer = null;
  }

  /** The server removes the consumer anyway, but until then it counts against the stream's limit. Nobody waits for the reply. */
  #delete(name: string): void {
    const abandon = this.#request(
      `CONSUMER.DELETE.${this.#wanted.stream}.${name}`,
      undefined,
      () => undefined,
    );
    abandon();
  }

  #callConsumer(verb: string, name: string, body?: Json): Promise<Answer> {
    return this.#call(`CONSUMER.${verb}.${this.#wanted.stream}.${name}`, body);
  }

  async #call(verb: string, body?: Json): Promise<Answer> {
    if (this.#isClosed) return this.#trouble('the reader is closed');
    if ((this.#wanted.connection as NatsConnection | undefined)?.isClosed() === true)
      return { ...this.#trouble('the connection that was passed to handle() has closed'), cause: 'closed' };
    const reply = await new Promise<RequestOutcome>((resolve) => this.#request(verb, body, resolve));
    if (reply.kind === 'timeout' && reply.why !== undefined)
      return { ...this.#trouble(reply.why.replace(/\.conclave-\w+;/, '.*;')), cause: 'forbidden' };
    if (reply.kind === 'reply') this.isInboxRefused = false;
    if (this.isInboxRefused) {
      const reason = `its connection may not subscribe to ${this.#link.inboxPrefix ?? '_INBOX'}.>; connect with the inboxPrefix that its user may use`;
      return { ...this.#trouble(reason), cause: 'forbidden' };
    }
    const outcome = readOutcome(reply);
    if (outcome.kind === 'answer') return outcome;
    if (isFault(outcome, 'streamMissing'))
      return { kind: 'trouble', cause: 'missing', text: `stream ${this.#wanted.stream} does not exist` };
    if (isFault(outcome, 'noTier'))
      this.#replicas = numberAt(objectAt(this.#info, 'config'), 'num_replicas') ?? 1;
    return this.#trouble(whyNot(outcome));
  }

  #request(verb: string, body: Json | undefined, done: (outcome: RequestOutcome) => void): () => void {
    const { bus, jetstreamDomain } = this.#link;
    const subject = subjectInDomain(`$JS.API.${verb}`, jetstreamDomain);
    const data = Buffer.from(body === undefined ? '' : JSON.stringify(body));
    return bus.request({ subject, data, timeoutMs: REQUEST_MS, endsIfForbidden: true }, done);
  }

  #trouble(reason: string): StreamTrouble {
    return {
      kind: 'trouble',
      cause: 'unavailable',
      text: `stream ${this.#wanted.stream} cannot be read: ${reason}`,
    };
  }
}

function newName(): string {
  return `conclave-${realRandom.id()}`;
}
