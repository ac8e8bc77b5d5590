/**
 * The Bus of a process with encryption keys. Whatever is above it sees plain messages and headers.
 *
 * - Everything that is sent has the first key, except for replies, which have that of their request. Only subjects that start with `$`
 *   are exempt, which are those of NATS itself.
 * - A message reaches a subscriber only if it opens, or if it is unsealed and the list admits that. The exception is a probe for the
 *   leader, of which neither side sees more than a constant.
 * - A sealed request ends with a reply that was sealed for it, with the refusal, or without a reply.
 */
import { NO_KEYS, UNSEALED } from '../domain/base/key-ids.ts';
import { bytesInMessage } from '../domain/base/sizes.ts';
import type {
  Bus,
  BusRequest,
  BusSealing,
  Clock,
  Headers,
  Incoming,
  Outgoing,
  RequestOutcome,
  Subscription,
} from '../ports.ts';
import { BusDecorator } from '../runtime/messaging/bus-decorator.ts';
import { encode } from '../wire/encoding/codec.ts';
import { parseObject } from '../wire/encoding/json.ts';
import { isKeyRefusal, keyRefusal, refusingKeys } from '../wire/messages/key-refusal.ts';
import { LEADER_PROBE_HEADER, leaderProbe, leaderSubjectsOf } from '../wire/messages/leader-probe.ts';
import type { Subjects } from '../wire/subjects.ts';
import { FRAME_MARK } from './frame.ts';
import type { Key, Keyring } from './keys.ts';
import { frameIn, openMessage, openReply, sealMessage, sealReply, type Content } from './messages.ts';

export interface SealedBusOptions {
  readonly keys: Keyring;
  readonly subjects: Subjects;
  readonly clock: Pick<Clock, 'now'>;
}

const EMPTY_BYTES_MAX = 2;

type Reply = Extract<RequestOutcome, { readonly kind: 'reply' }>;

export class SealedBus extends BusDecorator {
  readonly #options: SealedBusOptions;
  override readonly sealing: {
    -readonly [Field in keyof BusSealing]: BusSealing[Field];
  };
  readonly #acceptedAt = new Map<string, number>();
  readonly #ofLeader: RegExp;
  readonly #ofOneAgent: RegExp;
  /** Subscriptions to the joins of all agents, which only a leader has. */
  #leading = 0;

  constructor(inner: Bus, options: SealedBusOptions) {
    super(inner);
    const { keys, subjects } = options;
    this.#options = options;
    this.sealing = {
      keyIds: keys.ids,
      acceptedAt: this.#acceptedAt,
      unsealed: null,
    };
    this.#ofLeader = leaderSubjectsOf(subjects.fleet);
    this.#ofOneAgent = new RegExp(`^_?conclave\\.${subjects.fleet}\\.(?:inbox|status|backlog|charts)\\.`);
  }

  override get payloadBytesMax(): number {
    return Math.max(0, super.payloadBytesMax - bytesInMessage.sealing);
  }

  override publish(message: Outgoing): boolean {
    const key = this.#keyFor(message);
    return super.publish(
      key === null ? message : { subject: message.subject, ...this.#seal(key, message).sent },
    );
  }

  override request(message: BusRequest, done: (outcome: RequestOutcome) => void): () => void {
    const key = this.#keyFor(message);
    if (key === null) return super.request(message, done);
    const { sent, frame } = this.#seal(key, message);
    const onLateReply = (late: Reply): void => {
      const outcome = this.#opened(frame, late);
      if (outcome.kind === 'reply' && !isKeyRefusal(outcome)) message.onLateReply?.(outcome);
    };
    return super.request(Object.assign({}, message, sent, { onLateReply }), (outcome) =>
      done(outcome.kind === 'reply' ? this.#opened(frame, outcome) : outcome),
    );
  }

  override subscribe(subject: string, handle: (message: Incoming) => void): Subscription {
    if (isOfNats(subject)) return super.subscribe(subject, handle);
    const subscription = super.subscribe(subject, (message) => this.#receive(message, handle));
    if (subject !== this.#options.subjects.agent('join', '*')) return subscription;
    let isOpen = true;
    this.#leading += 1;
    return {
      close: () => {
        if (isOpen) this.#leading -= 1;
        isOpen = false;
        subscription.close();
      },
    };
  }

  #keyFor({ subject }: Outgoing): Key | null {
    return isOfNats(subject) ? null : this.#options.keys.first;
  }

  /** A message that would be too large as JSON goes as a bare frame. */
  #seal(key: Key, message: Outgoing): ReturnType<typeof sealMessage> {
    const sealed = sealMessage(key, this.#options.subjects.fleet, message);
    const isTooLarge = sealed.sent.data.length + bytesInMessage.headers > this.payloadBytesMax;
    return isTooLarge ? { ...sealed, sent: { data: sealed.frame, headers: {} } } : sealed;
  }

  /** Of an unsealed reply, only the ids of keys get any further. */
  #opened(request: Uint8Array, reply: Reply): RequestOutcome {
    const { keys, subjects } = this.#options;
    if (reply.data[0] !== FRAME_MARK)
      return { kind: 'reply', ...keyRefusal(isKeyRefusal(reply) ? refusingKeys(reply.data) : NO_KEYS) };
    const opened = openReply(keys, subjects.fleet, request, reply.data);
    if (opened.kind !== 'opened') return { kind: 'timeout' };
    return { kind: 'reply', data: opened.data, headers: opened.headers };
  }

  #receive(message: Incoming, handle: (message: Incoming) => void): void {
    const { keys, subjects, clock } = this.#options;
    const { subject, replyTo } = message;
    const frame = frameIn(subject, message.data);
    if (frame === null) {
      this.#receiveUnsealed(message, handle);
      return;
    }
    const opened = openMessage(keys, subjects.fleet, subject, frame);
    if (opened.kind !== 'opened') {
      this.#refuse(message);
      return;
    }
    const { key, data, headers } = opened;
    this.#acceptedAt.set(key.id, clock.now());
    const respond = (reply: Uint8Array, ofReply: Headers = {}): boolean =>
      replyTo !== null &&
      message.respond(sealReply(key, subjects.fleet, frame, { data: reply, headers: ofReply }));
    handle({ subject, data, headers, replyTo, respond });
  }

  #receiveUnsealed(message: Incoming, handle: (message: Incoming) => void): void {
    const { keys, clock } = this.#options;
    const { subject, replyTo } = message;
    if (LEADER_PROBE_HEADER in message.headers && this.#ofLeader.test(subject)) {
      const respond = (reply: Uint8Array, ofReply: Headers = {}): boolean => {
        const { data, headers } = probeReply({ data: reply, headers: ofReply });
        return message.respond(data, headers);
      };
      handle({ subject, replyTo, respond, ...leaderProbe });
    } else if (keys.admitsUnsealed) {
      this.#acceptedAt.set(UNSEALED, clock.now());
      handle(message);
    } else if (this.#isReceiverOf(subject)) {
      const count = (this.sealing.unsealed?.count ?? 0) + 1;
      // `{}` reveals nothing. It is how `conclave fleets` asks each fleet of an account for its status.
      if (message.data.length > EMPTY_BYTES_MAX) this.sealing.unsealed = { count, subject, at: clock.now() };
      this.#refuse(message);
    }
  }

  #refuse(message: Incoming): void {
    const { keys, subjects } = this.#options;
    if (!this.#isReceiverOf(message.subject) || !subjects.isReply(message.replyTo, null)) return;
    const { data, headers } = keyRefusal(keys.ids);
    message.respond(data, headers);
  }

  /** Standbys listen to some subjects of the leader too. One with other keys must not refuse what the leader answers. */
  #isReceiverOf(subject: string): boolean {
    return this.#ofOneAgent.test(subject) || (this.#leading > 0 && this.#ofLeader.test(subject));
  }
}

function isOfNats(subject: string): boolean {
  return subject.startsWith('$');
}

/** All that a prober reads: whether a standby has answered, and the status of a refusal. A standby's whole reply is the fleet's status. */
function probeReply({ data, headers }: Content): Content {
  const status = headers['Nats-Service-Error-Code'];
  return {
    data: encode(parseObject(data)?.['hasLeader'] === false ? { hasLeader: false } : {}, 'json'),
    headers: status === undefined ? {} : { 'Nats-Service-Error-Code': status },
  };
}
