/** Texts that say why the ledger cannot be used, in a status, an error or the log. */

/** The reason shown when the NATS server responds but JetStream does not. */
export const JETSTREAM_SILENT =
  "JetStream does not answer: turn it on if it is off (`jetstream {}` in the server's configuration), " +
  'or wait until its servers have elected a leader';

/** The reason that a process shows when it is connected and cannot use the ledger. */
export function ledgerFaultText(reason: string): string;
export function ledgerFaultText(reason: string | null): string | null;
export function ledgerFaultText(reason: string | null): string | null {
  return reason === null ? null : `the ledger cannot be used: ${reason}`;
}
