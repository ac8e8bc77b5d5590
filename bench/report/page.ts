/** The results as Markdown, for the generated section of docs/internals/performance.md. */
import type { Finding } from '../measures/finding.ts';
import { rounded, type Spread } from '../measures/figures.ts';

const BEGIN = '<!-- make bench: begin -->';
const END = '<!-- make bench: end -->';

export interface Report {
  readonly findings: readonly Finding[];
  readonly machine: string;
  /** Conclave's version. */
  readonly version: string;
  /** The contestants, with their versions and settings. */
  readonly settings: readonly string[];
  /** Why a contestant was left out. */
  readonly skipped: readonly string[];
}

export function pageOf({ findings, machine, version, settings, skipped }: Report): string {
  const headings = ['measure', 'unit', 'ours', 'rival', 'limit', 'ratio', 'target', 'reached'];
  return [
    `Measured on ${new Date().toISOString().slice(0, 10)} with Conclave ${version}: ${machine}.`,
    list([...settings, ...skipped.map((reason) => `SKIPPED: ${reason}`)]),
    [headings, headings.map(() => '---'), ...findings.map(rowOf)]
      .map((cells) => `| ${cells.join(' | ')} |`)
      .join('\n'),
  ].join('\n\n');
}

/** Replaces the section between the markers in `text`. */
export function withPage(text: string, page: string): string {
  const [before, rest = ''] = text.split(BEGIN);
  const [, after] = rest.split(END);
  if (after === undefined) throw new Error(`the page has no ${BEGIN} … ${END}`);
  return `${before ?? ''}${BEGIN}\n\n${page}\n\n${END}${after}`;
}

/** Profiles of the rows that missed their target, for the terminal. Rows that share a profile are listed together. */
export function profilesOf(findings: readonly Finding[]): readonly string[] {
  const measures = new Map<string, Set<string>>();
  for (const { result, reasons } of findings) {
    if (reasons.length === 0) continue;
    const text = list(reasons);
    measures.set(text, (measures.get(text) ?? new Set()).add(result.measure));
  }
  return [...measures].flatMap(([text, names]) => [`Bottlenecks of ${[...names].join(', and ')}:`, text]);
}

function rowOf({ result, spread }: Finding): readonly string[] {
  const { measure, unit, ours, rival, rival_name: name, limit, ratio, target, reached } = result;
  const share =
    limit === null ? '' : ` (${Math.round((unit === 'tasks/s' ? ours / limit : limit / ours) * 100)} %)`;
  return [
    measure,
    unit,
    `${said(ours)}${rangeOf(spread.ours)}`,
    rival === null ? '' : `${said(rival)}, ${name ?? ''}`,
    limit === null ? '' : `${said(limit)}${share}`,
    ratio === null ? '' : `${said(ratio)}${rangeOf(spread.ratio)}`,
    target ?? '',
    reached === null ? '' : reached ? 'yes' : '**no**',
  ];
}

function rangeOf(spread: Spread | null): string {
  if (spread === null || spread.least === spread.most) return '';
  return ` (${said(rounded(spread.least))}–${said(rounded(spread.most))})`;
}

function said(value: number): string {
  return value.toLocaleString('en', { maximumSignificantDigits: 12 });
}

function list(lines: readonly string[]): string {
  return lines.map((line) => `- ${line}`).join('\n');
}
