/** Converts the refusals of the parsers in `src/lib/parse` to errors. */
import { fieldOf, type Parsed } from '../../lib/parse/parsed.ts';
import { invalidField } from './errors.ts';

/** Returns the value, or throws `INVALID` naming the field. */
export function parsedOrThrow<T>(field: string, parsed: Parsed<T>): T {
  if (parsed.ok) return parsed.value;
  throw invalidField(fieldOf(field, parsed), parsed.message);
}
