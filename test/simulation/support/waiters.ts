/** Handlers for `waitingFleet` that the tests of a task's lifetime share. */
import { DoNotRetry } from '../../../src/index.ts';
import type { Waiter } from './waiting-fleet.ts';

export const [SECOND, MINUTE, HOUR] = [1_000, 60_000, 3_600_000];

export const idle: Waiter = (attempt) => attempt.suspend({}, { messages: [] });

/** Takes one message per generation and adds it to its payload, until one is `stop`. */
export const counter: Waiter = (attempt, { payload }) => {
  const [first] = attempt.messages;
  if (first?.kind !== 'sent') return attempt.suspend({}, {});
  const read = [first.number];
  const isLast = first.data === 'stop';
  attempt.completeWith(
    isLast ? { read } : { read, successor: { payload: [...(payload as []), first.data] } },
  );
  return isLast ? payload : null;
};

/** Returns the end of its only child, which its payload describes. */
export const parent: Waiter = (attempt, { payload }) => {
  const [end] = attempt.messages;
  if (end?.kind === 'child' && end.status === 'failed') throw new DoNotRetry('its child failed');
  if (end !== undefined) return end;
  const children = attempt.open.size > 0 ? [] : [{ key: 'a', task: payload as { type: string } }];
  return attempt.suspend({ children }, {});
};
