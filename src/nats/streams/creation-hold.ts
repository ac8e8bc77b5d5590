/**
 * Keeps processes from creating a ledger for a fleet that is not new. NATS reports a stream that it has not loaded, as after a start with
 * a wrong key or folder, exactly like one that never existed, and creating it again can overwrite its files. Only a process that
 * remembers the ledger knows the difference.
 *
 * So whoever is about to create a ledger first sends a request on `conclave.<fleet>.agent.awake.<id>`, and a holder answers with its
 * objection. Electable agents have always been allowed that subject. Its other subscribers, the dormant agents, take the request for
 * the announcement of an agent that ranks below them.
 *
 * A holder subscribes to `conclave.<fleet>.agent.awake.*`, and replies to `_INBOX_agent.<fleet>.>` and `_INBOX_client.<fleet>.>`.
 */
import type { AgentId } from '../../domain/base/ids.ts';
import type { Bus, Subscription } from '../../ports.ts';
import { contentTypes, encode } from '../../wire/encoding/codec.ts';
import { CREATION_HEADER, type AwakeMessage } from '../../wire/messages/elections.ts';
import { subjectsOf } from '../../wire/subjects.ts';
import { parseObject } from './jetstream-api.ts';

/** Not waited for if nobody subscribes, as when the first agent of a fleet starts alone. */
const ANSWER_TIMEOUT_MS = 1_500;
const json = { 'Content-Type': contentTypes.json };

export interface CreationHold {
  readonly fleet: string;
  /** Who holds. */
  readonly id: string;
  /** A clause that says why no ledger may be created, and what to do. */
  readonly reason: string;
  /** Whether `conclave init --force` overrules it. Default false. */
  readonly yieldsToForce?: boolean;
}

/** Objects to every creation of the fleet's ledger until the subscription is closed. */
export function holdCreation(bus: Pick<Bus, 'subscribe'>, hold: CreationHold): Subscription {
  const { fleet, id, reason, yieldsToForce = false } = hold;
  const subjects = subjectsOf(fleet);
  return bus.subscribe(subjects.agent('awake', '*'), (message) => {
    const intent = message.headers[CREATION_HEADER];
    if (intent === undefined || (intent === 'forced' && yieldsToForce)) return;
    if (subjects.isReply(message.replyTo, null)) message.respond(encode({ id, reason }, 'json'), json);
  });
}

export type HoldOutcome =
  | { readonly kind: 'held'; readonly reason: string }
  /** Nobody objected in time. A holder that is frozen or disconnected cannot be told from none. */
  | { readonly kind: 'free' }
  /** The question was not sent. */
  | { readonly kind: 'offline' }
  | { readonly kind: 'forbidden'; readonly reason: string };

export function findHold(
  bus: Pick<Bus, 'request'>,
  { fleet, id, isForced }: { readonly fleet: string; readonly id: string; readonly isForced: boolean },
): Promise<HoldOutcome> {
  const announcement: AwakeMessage = { incarnation: id, score: -Number.MAX_SAFE_INTEGER };
  const question = {
    subject: subjectsOf(fleet).agent('awake', id as AgentId),
    data: encode(announcement, 'json'),
    headers: { ...json, [CREATION_HEADER]: isForced ? 'forced' : 'planned' },
    timeoutMs: ANSWER_TIMEOUT_MS,
    endsIfForbidden: true,
  };
  return new Promise((resolve) => {
    bus.request(question, (outcome) => {
      if (outcome.kind === 'reply') resolve({ kind: 'held', reason: reasonIn(outcome.data) });
      else if (outcome.kind === 'offline') resolve({ kind: 'offline' });
      else if (outcome.kind === 'timeout' && outcome.why !== undefined)
        resolve({ kind: 'forbidden', reason: outcome.why });
      else resolve({ kind: 'free' });
    });
  });
}

function reasonIn(reply: Uint8Array): string {
  const reason = parseObject(reply)?.['reason'];
  return typeof reason === 'string' ? reason : 'another process objects to a new ledger';
}
