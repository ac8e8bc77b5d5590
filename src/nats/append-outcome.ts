/** Classifies JetStream's reply to an append. */
import type { AppendOutcome, RequestOutcome } from '../ports.ts';
import { numberAt, readOutcome } from './streams/jetstream-api.ts';

/** `isDuplicated`: a second stream captures the subject, and may be the one that answered. */
export function appendOutcomeOf(
  outcome: RequestOutcome,
  append: { readonly stream: string; readonly expected: number; readonly isDuplicated: boolean },
): AppendOutcome {
  const answer = readOutcome(outcome);
  switch (answer.kind) {
    case 'noResponders':
      return { kind: 'notStored' };
    case 'noAnswer':
      return { kind: 'unknown', reason: answer.reason };
    case 'fault':
      return answer.fault === 'wrongLastSequence'
        ? { kind: 'refused' }
        : { kind: 'unknown', reason: answer.reason };
    case 'answer': {
      const sequence = numberAt(answer.body, 'seq');
      if (sequence !== append.expected || answer.body['stream'] !== append.stream)
        return {
          kind: 'unknown',
          reason: `an acknowledgement with an unexpected sequence: ${JSON.stringify(answer.body)}`,
        };
      // Two streams may have the same domain name, or none. `refused` makes the appender read the entry.
      return append.isDuplicated ? { kind: 'refused' } : { kind: 'stored', sequence };
    }
  }
}
