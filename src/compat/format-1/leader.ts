/**
 * Keeps this release from working with a leader of release 0.1.0, which would store the JSON text of a payload as a string.
 *
 * Every client request carries one field whose value is MessagePack's `undefined`. Later leaders drop such a field when they
 * decode; 0.1.0 rejects it as unknown before it decides anything. The check so costs no round trip and holds across a fail-over.
 */
import { problem, type Problem } from '../../domain/base/errors.ts';

const GUARD_FIELD = 'since02';
/** Release 0.1.0 rejects a join by this field of the profile. */
const JOIN_FIELD = 'profile.encoding';

/** Adds the field to a request that the caller owns. */
export function guardAgainstFormat1Leader(request: Record<string, unknown>): void {
  request[GUARD_FIELD] = undefined;
}

/** Replaces a rejection by a leader of release 0.1.0 with one that says what to do. Returns any other problem unchanged. */
export function explainFormat1Leader(refusal: Problem): Problem {
  const isOld = refusal.fields?.some(({ field }) => field === GUARD_FIELD || field === JOIN_FIELD) === true;
  if (!isOld) return refusal;
  return problem(
    'CONFLICT',
    "the fleet's leader runs release 0.1.0, which cannot work with this release: stop all of its agents, then start upgraded ones (docs/guides/upgrade.md)",
  );
}
