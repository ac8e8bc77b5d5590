/** Parses numbers, and refuses those that mean different things in different countries, such as `1.000` and `50,000`. */
import { accept, mustBe, quoted, refuse, type Parsed, type ParseFailure } from './parsed.ts';

/** Inclusive bounds, except for `above`. */
export interface NumberRange {
  readonly min?: number;
  readonly above?: number;
  readonly max?: number;
}

export interface NumberOptions extends NumberRange {
  /** The value is rarely fractional, so `12.345` is as ambiguous as `12.000`. */
  readonly isCount?: boolean;
}

/** Longer text is refused before any pattern is tried. */
export const NUMBER_LENGTH_MAX = 400;

export function parseInteger(text: string, range: NumberRange = {}): Parsed<number> {
  const allowed = `an integer${rangeText(range)}`;
  const read = readNumber(text, { ...range, isCount: true });
  if (typeof read !== 'number') return read ?? mustBe(allowed, text);
  if (!Number.isInteger(read) || !isInRange(read, range)) return mustBe(allowed, text);
  return Number.isSafeInteger(read) ? accept(read) : mustBe(allowed, text, 'it is too large to be exact');
}

export function parseNumber(text: string, options: NumberOptions = {}): Parsed<number> {
  const allowed = `a number${rangeText(options)}`;
  const read = readNumber(text, options);
  if (typeof read !== 'number') return read ?? mustBe(allowed, text);
  return isInRange(read, options) ? accept(read) : mustBe(allowed, text);
}

/**
 * Returns a finite number, a refusal if the text is ambiguous or has other separators than `_` and a decimal point, or null if it is not a number. The range is not enforced: it only
 * rules out a reading, so `1.000` is 1 where 1000 is too large.
 */
export function readNumber(given: string, options: NumberOptions = {}): number | ParseFailure | null {
  const text = given.trim();
  if (text === '' || text.length > NUMBER_LENGTH_MAX) return null;
  if (/^[+-]?[1-9]\d{0,2}[.,]\d{3}$/.test(text)) {
    const [decimal, thousands] = [Number(text.replace(',', '.')), Number(text.replace(/[.,]/, ''))];
    const hasComma = text.includes(',');
    const mayBeThousands = options.isCount === true || text.endsWith('0');
    if (hasComma || (mayBeThousands && isInRange(thousands, options))) {
      const remedy = decimal === Number(text) && !text.endsWith('0') ? `${decimal}0` : String(decimal);
      return refuse(
        `is ambiguous: ${quoted(text)} can mean ${thousands} or ${decimal}; write ${thousands} or ${remedy}`,
      );
    }
  }
  const value = Number(text.replaceAll(/(?<=\d)_(?=\d)/g, ''));
  if (Number.isNaN(value) && /^[+-]?\d[\d\s.,'’]*\d$/.test(text))
    return mustBe('a number like 50000, 50_000 or 0.5', text);
  const hasUnderflow = value === 0 && /^[^e]*[1-9]/i.test(text);
  // Adding 0 turns −0 into 0.
  return Number.isFinite(value) && !hasUnderflow ? value + 0 : null;
}

export function isInRange(
  value: number,
  { min = -Infinity, above = -Infinity, max = Infinity }: NumberRange,
): boolean {
  return value >= min && value > above && value <= max;
}

/** Describes a range, with a leading space: ` from 1 to 10`. Empty if there are no bounds. */
export function rangeText(
  { min, above, max }: NumberRange,
  format: (bound: number) => string = String,
): string {
  if (above !== undefined)
    return ` above ${format(above)}${max === undefined ? '' : ` and at most ${format(max)}`}`;
  if (min === undefined) return max === undefined ? '' : ` of at most ${format(max)}`;
  return max === undefined ? ` of ${format(min)} or more` : ` from ${format(min)} to ${format(max)}`;
}
