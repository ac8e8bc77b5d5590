/** Formats a simulated fleet's statechart transitions and ledger events as readable lines. */
import type { Entry, LedgerEvent } from '../../../src/domain/base/events.ts';
import { lineOf, namesUnknown, sentenceOf } from '../../../src/runtime/reads/events/event-lines.ts';
import type { Log } from '../../../src/runtime/messaging/log.ts';

/** Something that a process logged. */
export interface Logged {
  readonly id: string;
  readonly message: string;
  readonly fields: object;
}

/** Creates a logger for each process. All write to one sink. */
export function logsTo(sink: (logged: Logged) => void): (id: string) => Log {
  return (id) => {
    const out = (fields: object, message: string): void => {
      sink({ id, message, fields });
    };
    return { debug: out, info: out, warn: out, error: out };
  };
}

/** Returns null if the record is not a statechart transition. */
export function transitionIn({ message, fields }: Logged): string | null {
  if (message !== 'transition') return null;
  const { chart, of, from, to } = fields as Record<'chart' | 'of' | 'from' | 'to', string | undefined>;
  return `${chart ?? ''}${of === undefined ? '' : ` of ${of}`}: ${from === '' ? '' : `${from ?? ''} → `}${to ?? ''}`;
}

export function eventsIn(sequence: number, entry: Entry): readonly string[] {
  return entry.events.map((event) => {
    const words = sentenceOf(lineOf(event, { entry, sequence }, namesUnknown));
    return `#${sequence} ${event.type}: ${words}${scoresIn(event)}`;
  });
}

function scoresIn(event: LedgerEvent): string {
  if (event.type !== 'term.started') return '';
  const stood = event.candidates.map(({ id, score }) => `${id} (${Math.round(score * 100) / 100})`);
  return `; stood: ${stood.join(', ') || 'nobody else'}`;
}
