/** Logs refusals of the broker that keep recurring: each subject once per connection. */
import { addedSubjectOf } from '../../compat/older-permissions.ts';
import { getOrMake } from '../../lib/get-or-make.ts';
import type { NatsLog } from '../log.ts';
import type { NatsConnection } from './client.ts';

interface Refusals {
  readonly seen: Set<string>;
  /** Subjects that wait for the next warning. */
  readonly unlogged: string[];
}

/** An agent subscribes when it joins and again when it starts to lead, usually within this time. */
const GATHER_MS = 2_000;
/** Reply subjects are random, so the set must be bounded. */
const SEEN_MAX = 1_000;

const byConnection = new WeakMap<NatsConnection, Refusals>();

export function logRefusedSubscription(
  nc: NatsConnection,
  log: NatsLog,
  subject: string,
  reason: string,
): void {
  if (warnOfOlderPermissions(nc, log, subject) || !isFirst(refusalsOf(nc), subject)) return;
  log.error({ subject, reason }, 'the broker refused a subscription; it is retried until it is allowed');
}

/** Returns false, and logs nothing, unless older permission files explain the refusal. Subjects refused together share a warning. */
export function warnOfOlderPermissions(nc: NatsConnection, log: NatsLog, subject: string): boolean {
  const added = addedSubjectOf(subject);
  if (added === null) return false;
  const refusals = refusalsOf(nc);
  if (!isFirst(refusals, added) || refusals.unlogged.push(added) > 1) return true;
  setTimeout(() => {
    log.warn(
      { subjects: refusals.unlogged.splice(0) },
      "this user's NATS permissions lack some subjects, so their features are unavailable; compare them with infra/nats/permissions",
    );
  }, GATHER_MS).unref();
  return true;
}

function refusalsOf(nc: NatsConnection): Refusals {
  return getOrMake(byConnection, nc, () => ({ seen: new Set<string>(), unlogged: [] }));
}

function isFirst({ seen }: Refusals, subject: string): boolean {
  if (seen.has(subject)) return false;
  if (seen.size >= SEEN_MAX) seen.clear();
  seen.add(subject);
  return true;
}
