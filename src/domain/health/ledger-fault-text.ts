/** Texts that say why the ledger cannot be used, in a status, an error or the log. */
import { lockedText } from '../base/key-ids.ts';

/** The reason shown when the NATS server responds but JetStream does not. */
export const JETSTREAM_SILENT =
  "JetStream does not answer: see the server's log for a full disk, turn it on if it is off (`jetstream {}` in the server's " +
  'configuration), or wait until its servers have elected a leader';

/** The reason shown when the ledger was opened, so JetStream is on, and an append then gets no answer. A full disk has no other symptom. */
export const WRITES_UNANSWERED =
  "JetStream acknowledges no write: if the server's log tells of a full or failing disk, free space or repair it, and restart the server; " +
  'in a cluster, a majority of the servers must be running';

/** What to do when the broker has no ledger for a fleet that had one. */
export const LEDGER_MISSING_REMEDY =
  'start nats-server with its former store_dir and encryption key, or run `conclave restore`; `conclave init --force` starts an empty fleet';

/** The reason that a process shows when it is connected and cannot use the ledger. */
export function ledgerFaultText(reason: string): string;
export function ledgerFaultText(reason: string | null): string | null;
export function ledgerFaultText(reason: string | null): string | null {
  return reason === null ? null : `the ledger cannot be used: ${reason}`;
}

export const UNREADABLE_REMEDY =
  "see the server's log; if one replica is damaged, let another lead with `nats stream cluster step-down`";

/** For an entry or a snapshot that the broker counts as stored, and does not deliver, or whose key this process lacks. */
export function unreadableText(what: string, missingKey?: string): string {
  if (missingKey !== undefined) return `${what} ${lockedText(missingKey)}`;
  return `nats-server holds ${what}, but cannot read it: ${UNREADABLE_REMEDY}`;
}
