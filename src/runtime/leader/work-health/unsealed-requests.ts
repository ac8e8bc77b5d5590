/** A sealed fleet refuses a request that is not sealed, but by then NATS has seen it. */
import type { WorkFinding } from '../../../domain/base/work-problems.ts';
import { counted } from '../../../lib/counted.ts';
import type { BusSealing } from '../../../ports.ts';

const REPORTED_MS = 600_000;

export function unsealedRequests(sealing: BusSealing | undefined, now: number): WorkFinding | null {
  const latest = sealing?.unsealed ?? null;
  if (latest === null || now - latest.at >= REPORTED_MS) return null;
  const { subject, count } = latest;
  return {
    subject,
    count,
    text: `a process without an encryption key sends its data to NATS in clear: the leader has refused ${counted(count, 'request')}, the latest on ${subject}`,
    remedy: 'on that process, set encryptionKeys or CONCLAVE_ENCRYPTION_KEYS',
  };
}
