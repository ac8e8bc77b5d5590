/** Computes leader terms and periods without a leader, for the drawings and the table of terms. */
import { isVacancyAtMost } from '../../../domain/leadership/vacancy.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { Line, Term } from '../../api/shapes.ts';
import type { Span } from '../../parts/axis.ts';
import { clockWithMs, count, duration, plural } from '../../parts/wording.ts';

export interface TermSpan {
  readonly term: number;
  readonly leader: string;
  readonly from: number;
  /** The end of the term, or now. */
  readonly to: number;
  readonly isNow: boolean;
}

/** Oldest first. `vacantSince` is the start of the current period without a leader, or null. */
export function termSpansOf(
  terms: readonly Term[],
  now: number,
  vacantSince: number | null,
): readonly TermSpan[] {
  return terms.map(({ term, leader, started_at: from }, index) => {
    const next = terms[index + 1];
    const end = next === undefined ? (vacantSince ?? now) : next.started_at - next.vacancy_ms;
    return {
      term,
      leader,
      from,
      to: Math.max(from, end),
      isNow: next === undefined && vacantSince === null,
    };
  });
}

type Vacancy = Pick<Term, 'vacancy_ms'> & { readonly cause: string | null };

/** The whole time without a leader before these terms, such as `84 ms` or `at most 46 s`. */
export function vacancyText(...terms: readonly Vacancy[]): string {
  const isAtMost = terms.some(({ cause, vacancy_ms: ms }) => isVacancyAtMost(cause, ms));
  return `${isAtMost ? 'at most ' : ''}${duration(sumOf(terms, (each) => each.vacancy_ms))}`;
}

/** The notice for an address that names a term which is not among `terms`, or null. */
export function missingTermText(id: string | null, terms: readonly Term[]): string | null {
  const [oldest, latest] = [terms[0]?.term ?? 0, terms.at(-1)?.term ?? 0];
  if (id === null || terms.some(({ term }) => String(term) === id)) return null;
  const why = Number(id) >= 1 && Number(id) < oldest ? 'is no longer kept' : 'does not exist';
  return `Term ${id} ${why}. This is the latest, term ${latest}.`;
}

/** The number of elections that ended within the span, and their total time without a leader. */
export function vacanciesOf(
  terms: readonly Term[],
  { from, to }: Span,
): { readonly elections: number; readonly text: string } {
  const ended = terms.filter(({ started_at: at }) => at >= from && at <= to);
  // The fleet did not exist before its first term.
  return { elections: ended.length, text: vacancyText(...ended.filter(({ term }) => term > 1)) };
}

/** A mark for one election, or for several whose labels would overlap. */
export interface Break {
  /** Position of the last election in the group. */
  readonly x: number;
  readonly terms: readonly Term[];
  readonly text: string;
}

/** Minimum distance between labels, in pixels. */
const APART = 12;

/** Elections whose labels would touch share one. `x` is the middle of the label, which stays within `width`. */
export function breaksOf(
  terms: readonly Term[],
  placeOf: (at: number) => number,
  width = Infinity,
): readonly Break[] {
  const halfOf = ({ text }: Pick<Break, 'text'>): number => (LETTER * text.length) / 2;
  const breakOf = (group: readonly Term[]): Break => {
    const times = group.map(({ vacancy_ms: ms }) => ms);
    const text =
      group.length < 3
        ? group.map((each) => vacancyText(each)).join(', ')
        : `${group.length} elections, up to ${duration(Math.max(...times))}`;
    return {
      x: Math.min(placeOf(group.at(-1)?.started_at ?? 0), width - halfOf({ text })),
      terms: group,
      text,
    };
  };
  const breaks: Break[] = [];
  for (const term of terms) {
    let next = breakOf([term]);
    for (let last = breaks.at(-1); last !== undefined; last = breaks.at(-1)) {
      if (last.x + halfOf(last) + APART <= next.x - halfOf(next)) break;
      breaks.pop();
      next = breakOf([...last.terms, ...next.terms]);
    }
    breaks.push(next);
  }
  return breaks;
}

const causes: Readonly<Record<string, string>> = {
  start: 'no leader at startup',
  'leader.gone': 'leader disconnected',
  'leader.silent': 'leader stopped responding',
  'leader.resigned': 'leader resigned',
  handover: 'leader handed over',
  trigger: 'manual request',
  outage: 'NATS was down',
};

export function causeOf({ cause }: Pick<Term, 'cause'>): string {
  return causes[cause] ?? cause;
}

const beginnings: Readonly<Record<string, string>> = {
  'leader.gone': 'disconnected',
  'leader.silent': 'stopped responding',
  'leader.resigned': 'resigned',
  handover: 'handed over',
  trigger: 'stepped down',
  outage: 'lost NATS',
};

/** An event near an election. */
export interface Note {
  readonly at: number;
  readonly text: string;
  readonly detail: string;
}

export interface Lens {
  readonly span: Span;
  /** When the period without a leader began. */
  readonly vacantAt: number;
  readonly notes: readonly Note[];
}

/** The share of the lens's width taken by the period without a leader, and the share before it. */
const GAP_SHARE = 0.15;
const LEAD_SHARE = 0.1;
const GAP_MS_MIN = 4;

/** The zoomed view of one election. `lines` are the ledger's events around it. */
export function lensOf(
  { term, before }: { readonly term: Term; readonly before: Term | undefined },
  lines: readonly Line[],
): Lens {
  const { started_at: at, vacancy_ms: ms, leader } = term;
  const vacantAt = at - ms;
  const length = Math.max(ms, GAP_MS_MIN) / GAP_SHARE;
  const from = vacantAt - LEAD_SHARE * length;
  const span = { from, to: from + length };
  const end = isVacancyAtMost(term.cause, ms)
    ? 'was last seen'
    : (beginnings[term.cause] ?? 'stopped leading');
  const first = before === undefined ? 'no leader' : `${before.leader} ${end}`;
  const after = lines.filter(
    (line) =>
      line.tone !== 'plain' &&
      line.kind !== 'task.failed' &&
      line.about?.kind !== 'term' &&
      line.at > at &&
      line.at < span.to,
  );
  return {
    span,
    vacantAt,
    notes: [
      { at: vacantAt, text: first, detail: '' },
      { at, text: `${leader} leads`, detail: `entry ${count(term.sequence)}` },
      ...entriesOf(after).map(noteOf),
    ],
  };
}

/** Groups lines by ledger entry. */
function entriesOf(lines: readonly Line[]): readonly (readonly Line[])[] {
  const sequences = [...new Set(lines.map(({ sequence }) => sequence))];
  return sequences.map((sequence) => lines.filter((line) => line.sequence === sequence));
}

/** Prefers an agent's death as the note's text, since it explains the lost attempts. */
function noteOf(lines: readonly Line[]): Note {
  const main = lines.find(({ kind }) => kind === 'agent.died') ?? lines[0];
  const lost = lines.filter((line) => line !== main && line.kind === 'task.attemptLost').length;
  const parts = [main?.detail ?? '', lost === 0 ? '' : `${plural(lost, 'attempt')} lost`];
  return {
    at: main?.at ?? 0,
    text: main?.text ?? '',
    detail: parts.filter((part) => part !== '').join('; '),
  };
}

/** Approximate width of a letter in the normal and in the small font, in pixels. */
const LETTER = 6.4;
const SMALL = 5.6;
/** Padding on each side of a note's text. */
const MARGIN = 8;

/** Estimated width of a text in pixels. */
export function widthOf(text: string, letter = LETTER): number {
  return text.length * letter + 2 * MARGIN;
}

export interface PlacedNote extends Note {
  readonly x: number;
  /** The time, and as much of the detail as fits. */
  readonly below: string;
  readonly whole: string;
}

/** Lays notes out side by side. A note that would overlap the previous one is omitted, and long details are truncated. */
export function placed(
  notes: readonly Note[],
  placeOf: (at: number) => number,
  width: number,
): readonly PlacedNote[] {
  const shown: (Note & { readonly x: number })[] = [];
  let free = -Infinity;
  for (const note of notes) {
    const x = placeOf(note.at);
    const needed = widthOf(note.text);
    if (x < free || x + needed > width) continue;
    free = x + needed;
    shown.push({ ...note, x });
  }
  return shown.map((note, index) => {
    const space = (shown[index + 1]?.x ?? width) - note.x;
    const parts = [clockWithMs(note.at), ...note.detail.split('; ')].filter((part) => part !== '');
    const whole = parts.join(', ');
    while (parts.length > 1 && widthOf(parts.join(', '), SMALL) > space) parts.pop();
    return { ...note, below: parts.join(', '), whole: `${note.text}: ${whole}` };
  });
}
