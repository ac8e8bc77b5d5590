/**
 * Sends a request to an agent's inbox. An invalid reply is counted and treated as a timeout.
 *
 * `noResponders` reveals a death at once, but a wildcard subscriber keeps the broker from sending it. So if no reply comes soon,
 * the broker is asked who subscribes to the inbox, and an absent agent is reported as `noResponders` too.
 */
import type { AgentId } from '../../domain/base/ids.ts';
import type { BusRequest, Headers, RequestOutcome } from '../../ports.ts';
import { contentTypes, type Format } from '../../wire/encoding/codec.ts';
import { validatorFor } from '../../wire/validation/validator.ts';
import { InboxReplySchema, type InboxReply } from '../../wire/messages/work.ts';
import type { Dependencies } from './dependencies.ts';

export type InboxOutcome =
  | { readonly kind: 'reply'; readonly reply: InboxReply }
  | Exclude<RequestOutcome, { readonly kind: 'reply' }>;

export interface InboxCaller extends Dependencies {
  /** The NATS server named in the agent's last heartbeat, or null. */
  readonly serverOf: (id: AgentId) => string | null;
}

/** A message to an agent is resent after this long without a reply. Agents derive their retry intervals from it too. */
export const RESEND_MS = 500;
/** A live agent that is not busy replies within this time. */
const DOUBT_MS = 125;
/**
 * The headers by which a reply is decoded: none, so that its first byte decides. nats-py copies the headers of a request to its reply,
 * which declares JSON for an agent that answers in MessagePack.
 */
const inboxReplyHeaders: Headers = {};
const validator = validatorFor(InboxReplySchema);

export function askInbox(
  caller: InboxCaller,
  message: {
    readonly id: AgentId;
    readonly data: Uint8Array;
    /** Default: MessagePack. */
    readonly format?: Format;
    readonly timeoutMs: number;
    /** The agent answered after `timeout` was reported. */
    readonly onLateReply?: (reply: InboxReply) => void;
    /** As in `BusRequest`. Never for a probe, which tests the path through the broker. */
    readonly mayStayLocal?: boolean;
    /** Whether an earlier request is still unanswered. The broker is then asked for that one alone. */
    readonly isBehindAnother?: () => boolean;
  },
  done: (outcome: InboxOutcome) => void,
): void {
  const { clock, bus, subjects, rejections, serverOf } = caller;
  const { id, data, timeoutMs, format = 'msgpack', mayStayLocal = false } = message;
  const headers = { 'Content-Type': contentTypes[format] };
  const subject = subjects.inbox(id);
  const doubtMs = Math.min(DOUBT_MS, timeoutMs / 2);
  let forgetQuestion = (): void => undefined;
  const doubt = clock.setTimeout(() => {
    const serverId = serverOf(id);
    if (serverId === null || message.isBehindAnother?.() === true) return;
    const question = { subject, serverId, timeoutMs: timeoutMs - doubtMs };
    forgetQuestion = bus.findSubscriber(question, (presence) => {
      if (presence !== 'gone') return;
      forgetRequest();
      done({ kind: 'noResponders' });
    });
  }, doubtMs);
  const onLateReply: BusRequest['onLateReply'] = (late) => {
    const reply = rejections.admit(validator, { subject, data: late.data, headers: inboxReplyHeaders });
    if (reply !== null) message.onLateReply?.(reply);
  };
  const request = { subject, data, headers, timeoutMs, onLateReply, mayStayLocal };
  const forgetRequest = bus.request(request, (outcome) => {
    clock.clearTimeout(doubt);
    forgetQuestion();
    if (outcome.kind === 'reply') {
      const reply = rejections.admit(validator, { subject, data: outcome.data, headers: inboxReplyHeaders });
      done(reply === null ? { kind: 'timeout' } : { kind: 'reply', reply });
    } else done(outcome);
  });
}
