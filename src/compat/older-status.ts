/** Works with the status of release 0.4.0 or earlier, which gives its reasons only as texts. */
import type { HealthCause } from '../domain/health/reasons.ts';

/** What those releases say in the reasons on which a client acts. These texts are frozen, whatever this release says. */
const phrases: readonly (readonly [string, HealthCause])[] = [
  ['the ledger cannot be used', 'ledger_unusable'],
  ['the fleet has two ledgers', 'two_ledgers'],
];

/** Every other reason counts as `unknown`, which is no cause of any release. It is shown, but nothing follows from it. */
export function causesOfOlderStatus(reasons: readonly string[]): (HealthCause | 'unknown')[] {
  return reasons.map((reason) => phrases.find(([text]) => reason.includes(text))?.[1] ?? 'unknown');
}
