/**
 * Text for the terminal. A plain string is never trusted: wherever it is printed, it is escaped and clipped to a single line.
 * Line breaks and colours exist only in `Styled` values, which only this file can create.
 */
import { styleText, type InspectColor } from 'node:util';
import { visibleBlock, visibleLine } from '../../lib/visible-text.ts';
import { prefixWithin, widthOf } from './width.ts';

/** Limit on the columns of any one string. `--json` shows values in full. */
export const LINE_WIDTH_MAX = 2_000;
/** Code units kept per column before a text is measured. Enough for the longest emoji sequences. */
const UNITS_PER_COLUMN = 8;

class Styled {
  readonly #ansi: string;

  constructor(ansi: string) {
    this.#ansi = ansi;
  }

  render(hasColors: boolean): string {
    // oxlint-disable-next-line no-control-regex -- These are the colour codes that `colors` added.
    return hasColors ? this.#ansi : this.#ansi.replaceAll(/\u001b\[\d+m/g, '');
  }

  toString(): string {
    return this.render(false);
  }
}

export type { Styled };

/** A list is printed as one line per item. */
export type Printable = string | Styled | readonly Printable[];

/** The characters to write to a terminal. */
export function rendered(text: Printable, hasColors: boolean): string {
  if (typeof text === 'string') return clipped(text, LINE_WIDTH_MAX);
  if (text instanceof Styled) return text.render(hasColors);
  return text.map((line) => rendered(line, hasColors)).join('\n');
}

/** A template whose literal parts are trusted. Strings in its placeholders are escaped. */
export function compose(literals: TemplateStringsArray, ...values: readonly (Printable | number)[]): Styled {
  const parts = values.map((value) => (typeof value === 'number' ? String(value) : rendered(value, true)));
  return new Styled(literals.map((literal, i) => literal + (parts[i] ?? '')).join(''));
}

/** Joins the parts on one line. */
export function joined(parts: readonly Printable[], separator: string): Styled {
  return new Styled(parts.map((part) => rendered(part, true)).join(visibleLine(separator)));
}

/** The blocks, separated by blank lines. */
export function paragraphs(blocks: readonly Printable[]): Printable {
  return blocks.flatMap((block, i) => (i === 0 ? [block] : ['', block]));
}

/** Indented JSON that is not clipped. Hidden characters are escaped, which does not change the value. */
export function jsonBlock(value: unknown, replacer?: (key: string, value: unknown) => unknown): Styled {
  return new Styled(visibleBlock(JSON.stringify(value, replacer, 2)));
}

/** Text that keeps its line ends and is not clipped. Hidden characters are escaped. */
export function textBlock(text: string): Styled {
  return new Styled(visibleBlock(text));
}

/** Escapes the text and cuts it to `width` columns, ending with "…" if it was longer. */
export function clipped(text: string, width: number): string {
  const start = text.slice(0, (width + 1) * UNITS_PER_COLUMN);
  const line = visibleLine(start);
  if (start === text && prefixWithin(line, width) === line) return line;
  return width < 1 ? '' : `${prefixWithin(line, width - 1)}…`;
}

/** The columns that a single line takes. */
export function columnsOf(text: Printable): number {
  return widthOf(rendered(text, false));
}

/** Appends spaces up to `width` columns. */
export function padded(text: Printable, width: number): Styled {
  return new Styled(rendered(text, true) + ' '.repeat(Math.max(0, width - columnsOf(text))));
}

export type Paint = (text: Printable) => Styled;

/** Always adds the codes: `render` removes them for a stream without colours. */
function paint(style: InspectColor): Paint {
  return (text) => new Styled(styleText(style, rendered(text, true), { validateStream: false }));
}

export const colors = {
  plain: (text: Printable): Styled => new Styled(rendered(text, true)),
  bold: paint('bold'),
  dim: paint('dim'),
  green: paint('green'),
  yellow: paint('yellow'),
  red: paint('red'),
} as const;
