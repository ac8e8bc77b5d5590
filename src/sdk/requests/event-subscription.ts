/** Subscribes to the events that the leader publishes. Malformed events, and those on the wrong subject, are counted and skipped. */
import { problem } from '../../domain/base/errors.ts';
import type { Subscription } from '../../ports.ts';
import { DEPTH_FORWARDED_MAX } from '../../wire/encoding/codec.ts';
import { validatorFor } from '../../wire/validation/validator.ts';
import { EventMessageSchema, type EventMessage } from '../../wire/messages/events.ts';
import type { Dependencies } from '../../runtime/messaging/dependencies.ts';

/** An event's data. docs/reference/wire.md lists the main fields of each kind. */
export type Item = Record<string, unknown>;

/** The ledger entry that produced an event. */
export interface EventPlace {
  readonly sequence: number;
  readonly term: number;
  /** Ledger time. */
  readonly at: number;
}

const validator = validatorFor(EventMessageSchema, DEPTH_FORWARDED_MAX);

/** `kind` may be a pattern: `task.*`, `>`. */
export function subscribeToEvents(
  { bus, subjects, rejections }: Omit<Dependencies, 'clock'>,
  kind: string,
  onEvent: (event: EventMessage) => void,
): Subscription {
  return bus.subscribe(subjects.event(kind), ({ subject, data, headers }) => {
    // A pattern with `>` also matches these, and each repeats an event.
    if (subject.startsWith(subjects.transitionsPrefix)) return;
    const admitted = validator.admit(data, headers);
    if (admitted.kind === 'bad') rejections.count(subject, admitted.problem);
    else if (subject !== subjects.event(admitted.value.kind))
      rejections.count(subject, problem('INVALID', 'the event kind must match its subject'));
    else onEvent(admitted.value);
  });
}
