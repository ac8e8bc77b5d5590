/** The results as Markdown: for the generated sections of docs/internals/performance.md, and for the terminal. */
import { isReleaseName } from '../contestants/release.ts';
import { isRate, type Finding } from '../measures/finding.ts';
import { rounded, type Spread } from '../measures/figures.ts';
import { summaryRows } from '../rows.ts';

const FLOOR = 'NATS alone';
const headings = ['measure', 'unit', 'ours', 'rival', FLOOR, 'ratio'];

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

/** The README's table. Each row shows the first rival of its measure. */
export function summaryOf(report: Report): string {
  // A development server says too little about its product to be the rival of a headline.
  const findings = published(report.findings, (rival) => rival?.includes('development server') === true);
  const rows = summaryRows.map(({ label, measure }) => {
    const finding = findings.find(({ result }) => measure.test(result.measure));
    if (finding === undefined) return [label, 'not measured yet', '', ''];
    const { ours, unit, rival, rival_name: name } = finding.result;
    const other = rival === null ? '' : `${said(rival)}, ${name?.split(' ')[0] ?? ''}`;
    return [label, `${said(ours)} ${unit}`, other, ratioOf(finding)];
  });
  return [tableOf(['measure', 'Conclave', 'compared with', 'ratio'], rows), originOf(report)].join('\n\n');
}

/** The table of rows that have one to themselves, such as `actors`. The report must have only their findings. */
export function actorTableOf(report: Report): string {
  const withoutLimit = (cells: readonly string[]) => cells.filter((_, i) => headings[i] !== FLOOR);
  return [
    tableOf(withoutLimit(headings), published(report.findings).map(rowOf).map(withoutLimit)),
    originOf(report),
  ].join('\n\n');
}

/** The table in the guide to scaling, from the findings of its rows alone. */
export function ceilingsOf(report: Report): string {
  const rows = report.findings.map(({ result: { measure, ours } }) => [
    measure.replace(', CPU time of the leader', ''),
    `${said(ours)} µs`,
    said(Number((1e6 / ours).toPrecision(2))),
  ]);
  const head = ['operation', 'CPU time of the leader', 'a second, on one core'];
  return [tableOf(head, rows), originOf(report)].join('\n\n');
}

/** The rows that concern a user. */
export function pageOf(report: Report): string {
  return [
    originOf(report),
    settingsOf(report),
    tableOf(headings, published(report.findings).map(rowOf)),
  ].join('\n\n');
}

/** Like `pageOf`, with the project's targets and its previous release. */
export function outputOf(report: Report): string {
  const rows = report.findings.map((finding) => {
    const { target, reached } = finding.result;
    return [...rowOf(finding), target ?? '', reached === null ? '' : reached ? 'yes' : '**no**'];
  });
  return [originOf(report), settingsOf(report), tableOf([...headings, 'target', 'reached'], rows)].join(
    '\n\n',
  );
}

/** Replaces the section between the markers of this name in `text`. */
export function withSection(
  text: string,
  name: 'summary' | 'actors' | 'source' | 'near' | 'ceilings' | 'results',
  section: string,
): string {
  const [begin, end] = [`<!-- make bench: begin ${name} -->`, `<!-- make bench: end ${name} -->`];
  const [before, rest = ''] = text.split(begin);
  const [, after] = rest.split(end);
  if (after === undefined) throw new Error(`the page has no ${begin} … ${end}`);
  return `${before ?? ''}${begin}\n\n${section}\n\n${end}${after}`;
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

/**
 * Leaves out the comparisons with the previous release and with hidden rivals, which follow the other rows of their measure. A measure without
 * others keeps our figure.
 */
function published(
  findings: readonly Finding[],
  isHidden: (rival: string | null) => boolean = () => false,
): Finding[] {
  return findings.flatMap((finding, i) => {
    const { result } = finding;
    if (!isReleaseName(result.rival_name) && !isHidden(result.rival_name)) return finding;
    if (findings[i - 1]?.result.measure === result.measure) return [];
    return { ...finding, result: { ...result, rival: null, rival_name: null, ratio: null } };
  });
}

function originOf({ version, machine }: Report): string {
  return `Measured on ${new Date().toISOString().slice(0, 10)} with Conclave ${version}: ${machine}.`;
}

function settingsOf({ settings, skipped }: Report): string {
  return list([...settings, ...skipped.map((reason) => `SKIPPED: ${reason}`)]);
}

function tableOf(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}

function ratioOf({ result: { ratio }, spread }: Finding): string {
  return ratio === null ? '' : `${said(ratio)}${rangeOf(spread.ratio)}`;
}

function rowOf(finding: Finding): readonly string[] {
  const { result, spread } = finding;
  const { measure, unit, ours, rival, rival_name: name, limit } = result;
  const share =
    limit === null ? '' : ` (${Math.round((isRate(unit) ? ours / limit : limit / ours) * 100)} %)`;
  return [
    measure,
    unit,
    `${said(ours)}${rangeOf(spread.ours)}`,
    rival === null ? '' : `${said(rival)}, ${withoutVersions(name ?? '')}`,
    limit === null ? '' : `${said(limit)}${share}`,
    ratioOf(finding),
  ];
}

/** The list of contestants has those, and their databases. The number of our own release is its name. */
function withoutVersions(name: string): string {
  return isReleaseName(name) ? name : name.replace(/ \d+\.\d+\.\d+( on (Redis|PostgreSQL) [\d.]+)?/, '');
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
