/** Plots the results: for each measure, a bar for Conclave, the rival and the limit, and a mark at the target. */
import type { Finding } from '../measures/finding.ts';

const WIDTH = 1_400;
/** Margins for the labels left of the bars and the values right of them. */
const LEFT = 560;
const RIGHT = 430;
const BAR = 11;
const GAP = 14;
const TOP = 34;
const colours = { ours: '#2563eb', rival: '#d97706', limit: '#9ca3af', target: '#15803d' };

type Attributes = Readonly<Record<string, string | number>>;

export function plotOf(findings: readonly Finding[]): string {
  const parts = Object.entries(colours).map(([name, fill], i) => {
    const x = LEFT + i * 90;
    return element('rect', { x, y: 10, width: 10, height: 10, fill }) + text(name, { x: x + 16, y: 19 });
  });
  let top = TOP;
  for (const finding of findings) {
    const { picture, height } = rowOf(finding, top);
    parts.push(picture);
    top += height + GAP;
  }
  const size = { width: WIDTH, height: top };
  const fonts = { 'font-family': 'sans-serif', 'font-size': 10 };
  const box = { xmlns: 'http://www.w3.org/2000/svg', viewBox: `0 0 ${WIDTH} ${top}` };
  const inner = [element('rect', { ...size, fill: 'white' }), ...parts].join('\n');
  return element('svg', { ...box, ...size, ...fonts }, `\n${inner}\n`);
}

/** Each row is scaled so that its longest bar has the same length. */
function rowOf({ result, goal, spread }: Finding, top: number): { picture: string; height: number } {
  const bars = [
    { name: 'ours', value: result.ours, label: result.unit },
    { name: 'rival', value: result.rival, label: result.rival_name ?? '' },
    { name: 'limit', value: result.limit, label: '' },
  ] as const;
  const { least, most } = spread.ours;
  const longest = Math.max(most, goal ?? 0, ...bars.map(({ value }) => value ?? 0));
  const widthOf = (value: number): number =>
    longest === 0 ? 0 : Math.round((value / longest) * (WIDTH - LEFT - RIGHT));
  const parts = [text(result.measure, { x: LEFT - 10, y: top + BAR - 2, 'text-anchor': 'end' })];
  let y = top;
  for (const { name, value, label } of bars) {
    if (value === null) continue;
    parts.push(element('rect', { x: LEFT, y, width: widthOf(value), height: BAR - 1, fill: colours[name] }));
    // The values have a column of their own, so that no target's mark crosses them.
    parts.push(text(`${value.toLocaleString('en')} ${label}`, { x: WIDTH - RIGHT + 10, y: y + BAR - 2 }));
    y += BAR;
  }
  // From the worst turn to the best one.
  const middle = top + BAR / 2;
  parts.push(line({ x1: LEFT + widthOf(least), x2: LEFT + widthOf(most), y1: middle, y2: middle }, 'black'));
  if (goal !== null) {
    const x = LEFT + widthOf(goal);
    parts.push(line({ x1: x, x2: x, y1: top - 3, y2: y + 2, 'stroke-width': 2 }, colours.target));
  }
  return { picture: parts.join('\n'), height: y - top };
}

function line(attributes: Attributes, stroke: string): string {
  return element('line', { ...attributes, stroke });
}

function text(words: string, attributes: Attributes): string {
  return element('text', attributes, words.replaceAll('&', '&amp;').replaceAll('<', '&lt;'));
}

function element(name: string, attributes: Attributes, inner = ''): string {
  const given = Object.entries(attributes).map(([key, value]) => ` ${key}="${value}"`);
  return `<${name}${given.join('')}>${inner}</${name}>`;
}
