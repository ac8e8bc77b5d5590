/** A person's name as one token of a NATS subject, or as a header value. */
import { isPersonName, normalizePerson } from './parse/name.ts';
import { subjectToken } from './subject-token.ts';

/** `alice@example.com` is `alice%40example%2Ecom`. */
export function personToken(name: string): string {
  return subjectToken(normalizePerson(name));
}

/**
 * The name that a token stands for, or null. Only the spelling of `personToken` counts, so that a person has exactly one subject,
 * and a permission that denies it cannot be bypassed.
 */
export function personIn(token: string): string | null {
  try {
    const name = decodeURIComponent(token);
    return isPersonName(name) && personToken(name) === token ? name : null;
  } catch {
    // A malformed escape.
    return null;
  }
}
