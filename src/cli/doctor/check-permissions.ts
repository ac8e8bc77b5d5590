/** Reports the permission violations that the doctor's earlier requests and subscriptions caused. */
import type { PermissionViolation } from '../../nats/connection/server-errors.ts';
import { ok, error, warning, type Finding } from './finding.ts';
import type { Diagnostics } from './diagnostics.ts';

/** One finding for each distinct forbidden operation. */
export function checkPermissions({ refusals, subjects }: Diagnostics): Finding[] {
  const apiRoot = subjects.api('status').replace(/status$/, '');
  const probes = subjects.inbox('x' as Parameters<typeof subjects.inbox>[0]).replace(/x$/, '');
  const seen = new Set<string>();
  const findings: Finding[] = [];
  for (const refusal of refusals) {
    const { operation, subject } = refusal;
    // A forbidden probe is reported by the `private subjects` check.
    if (subject.startsWith(probes) || seen.has(`${operation} ${subject}`)) continue;
    // The `value stream` check reports this, if the fleet has that stream.
    if (subject.endsWith(`.${subjects.valueStream}`)) continue;
    if (refusals.some((other) => covers(other, refusal))) continue;
    seen.add(`${operation} ${subject}`);
    const say = subject.startsWith(apiRoot) ? error : warning;
    findings.push(say('permissions', `${forbidden(refusal)}: ${purposeOf(subject)}`, adviceFor(refusal)));
  }
  return findings.length > 0
    ? findings
    : [ok('permissions', 'may send requests, receive events and read the ledger')];
}

/** Whether a violation on a wildcard subject includes the narrower one. */
function covers(wide: PermissionViolation, narrow: PermissionViolation): boolean {
  if (wide === narrow || wide.operation !== narrow.operation || !wide.subject.endsWith('.>')) return false;
  return wide.subject !== narrow.subject && narrow.subject.startsWith(wide.subject.slice(0, -1));
}

function forbidden({ operation, subject }: PermissionViolation): string {
  return `may not ${operation === 'publish' ? 'publish' : 'subscribe'} to ${subject}`;
}

function purposeOf(subject: string): string {
  const purposes: readonly (readonly [RegExp, string])[] = [
    [/^conclave\.[^.]+\.api\./, 'requests cannot be sent'],
    [/^conclave\.[^.]+\.event\./, 'events cannot be received'],
    [/^conclave\.[^.]+\.agent\.heartbeat\./, 'heartbeats cannot be received'],
    [/^\$JS\.([^.]+\.)?API\.INFO$/, 'the account limits cannot be read'],
    [/^\$JS\./, 'the ledger cannot be read'],
    [/^\$SYS\./, "the server's clock cannot be read"],
    [/^_INBOX/, 'replies cannot be received'],
  ];
  return purposes.find(([pattern]) => pattern.test(subject))?.[1] ?? 'something is missing';
}

function adviceFor({ operation, subject }: PermissionViolation): string {
  const verb = operation === 'publish' ? 'publish' : 'subscribe';
  return `add \`${subject}\` to the user's \`${verb}: {allow: […]}\`, or log in as another user`;
}
