/** The sizes of a diagram's parts, which the layout and the drawing share. All in pixels at a zoom of 100 %. */
import type { Arrow, DiagramNode } from './diagram.ts';

/** The width of a text: `name` is a state's name, `small` everything else. */
export type Measure = (text: string, style: 'name' | 'small') => number;

export interface Extent {
  readonly width: number;
  readonly height: number;
}

export interface LabelLine {
  readonly text: string;
  readonly kind: 'event' | 'timer' | 'condition';
  readonly width: number;
}

export const INSET = 12;
export const LINE = 15;
export const ICON = 15;
export const NAME_HEIGHT = 34;
/** The row of squares at the bottom of a counted state. */
export const SQUARES_HEIGHT = 12;
export const SQUARES_MAX = 12;
export const SQUARE_STEP = 8;
/** The button that folds a state, before its name. */
export const FOLD_WIDTH = 16;
const COUNT_WIDTH = 44;
const LABEL_WIDTH = 168;
const TEXT_LENGTH_MAX = 40;

/** Shortens a name that would make its state or arrow too wide. The tooltip has all of it. */
export function shortened(text: string): string {
  const letters = Array.from(text);
  return letters.length <= TEXT_LENGTH_MAX ? text : `${letters.slice(0, TEXT_LENGTH_MAX - 1).join('')}…`;
}

/** Final states have none: their numbers only grow, and would dwarf the others. */
export function hasSquares({ isCounted, kind, folded = 0 }: DiagramNode): boolean {
  return isCounted && (kind === 'atomic' || folded > 0);
}

/** The size of a leaf, or of the heading of a node with children. */
export function sizeOf(node: DiagramNode, measure: Measure): Extent {
  const { kind, label, actors, isCounted, folded } = node;
  if (kind === 'start') return { width: 10, height: 10 };
  if (kind === 'history') return { width: 28, height: 28 };
  if (kind === 'any') return { width: Math.ceil(measure(label, 'small')) + 2 * INSET, height: 22 };
  const widths = [
    measure(shortened(label), 'name') +
      (isCounted ? COUNT_WIDTH : 0) +
      (folded === undefined ? 0 : FOLD_WIDTH),
    kind === 'parallel' ? measure(`${shortened(label)} in parallel`, 'name') + COUNT_WIDTH : 0,
    hasSquares(node) ? SQUARES_MAX * SQUARE_STEP : 56,
    ...actors.map((actor) => ICON + measure(shortened(actor), 'small')),
  ];
  return {
    width: Math.ceil(Math.max(...widths)) + 2 * INSET,
    height:
      NAME_HEIGHT +
      (actors.length + Math.min(1, folded ?? 0)) * LINE +
      (hasSquares(node) ? SQUARES_HEIGHT : 0),
  };
}

/** An arrow's label: its events, each followed by its conditions. A loop's conditions are left to the tooltip. */
export function linesOf({ from, to, transitions }: Arrow, measure: Measure): LabelLine[] {
  if (transitions.some(({ isInner }) => isInner)) return [];
  const lines = (text: string, kind: LabelLine['kind']): LabelLine[] =>
    wrapped(text, measure).map((line, index) => {
      const hasIcon = kind === 'timer' && index === 0;
      const width = measure(line, 'small') + (hasIcon ? ICON : 0);
      return { text: line, kind: kind === 'timer' && !hasIcon ? 'event' : kind, width };
    });
  return [...new Set(transitions.map(({ label }) => label))].flatMap((label, index) => {
    const same = transitions.filter((each) => each.label === label);
    const conditions = [...new Set(same.flatMap(({ condition }) => condition ?? []))].join(' or ');
    const or = index === 0 ? '' : 'or ';
    // An eventless transition is described by its condition alone.
    if (same[0]?.trigger === 'always' && conditions !== '') return lines(or + conditions, 'condition');
    return [
      ...lines(or + label, same[0]?.trigger === 'after' ? 'timer' : 'event'),
      ...(conditions === '' || from === to ? [] : lines(conditions, 'condition')),
    ];
  });
}

/** Breaks a text into lines of similar width. */
function wrapped(text: string, measure: Measure): string[] {
  const whole = measure(text, 'small');
  const wanted = whole / Math.ceil(whole / LABEL_WIDTH);
  const lines: string[] = [];
  for (const word of text.split(' ').map(shortened)) {
    const last = lines.at(-1);
    const hasSpace = last !== undefined && measure(last, 'small') + measure(word, 'small') / 2 <= wanted;
    if (hasSpace) lines[lines.length - 1] = `${last} ${word}`;
    else lines.push(word);
  }
  return lines;
}
