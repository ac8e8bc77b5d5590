/** Parses a share of a whole, such as a quorum. */
import { isInRange, rangeText, readNumber, type NumberRange } from './number.ts';
import { accept, mustBe, type Parsed } from './parsed.ts';

/** Returns a number up to 1 for `0.5`, `50%` or `1/2`. A bare number is never a percentage. Zero is refused by default. */
export function parseFraction(
  text: string,
  lower: Pick<NumberRange, 'min' | 'above'> = { above: 0 },
): Parsed<number> {
  const range = { ...lower, max: 1 };
  const value = shareOf(text.trim());
  if (value !== null && isInRange(value, range)) return accept(value);
  const isPercentage = value !== null && value > 1 && value <= 100 && !/[%/]/.test(text);
  const hint = isPercentage ? `for a percentage, write ${value}%` : undefined;
  return mustBe(`a fraction${rangeText(range)}, like 0.5, 50% or 2/3`, text, hint);
}

function shareOf(text: string): number | null {
  const [, numerator, denominator] = /^(\d{1,15}) ?\/ ?([1-9]\d{0,14})$/.exec(text) ?? [];
  if (numerator !== undefined) return Number(numerator) / Number(denominator);
  const isPercentage = text.endsWith('%');
  const value = readNumber(isPercentage ? text.slice(0, -1) : text, { max: 100 });
  if (typeof value !== 'number') return null;
  // Removes floating-point error: 1.1 / 100 is not 0.011.
  return isPercentage ? Number((value / 100).toPrecision(15)) : value;
}
