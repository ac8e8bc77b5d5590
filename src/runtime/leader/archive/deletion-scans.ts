/**
 * The scans of the bulk deletions that are under way. The requests of one call have the same selection and `before`, so those identify its
 * scan, and clients of every release continue it. A scan that is lost, as in a fail-over, only begins again.
 */
import type { BulkMessage } from '../../../wire/messages/tasks.ts';
import type { DeletionScan } from './deletion-scan.ts';

const SCANS_MAX = 64;
/** A scan that no request has continued for this long is abandoned. */
const IDLE_MS = 60_000;

export class DeletionScans {
  readonly #scans = new Map<string, { readonly scan: DeletionScan; readonly usedAt: number }>();

  /** The scan that this request continues, if any. `at`: ledger time. */
  get(request: BulkMessage, at: number): DeletionScan | undefined {
    for (const [key, { usedAt }] of this.#scans) if (usedAt + IDLE_MS < at) this.#scans.delete(key);
    return this.#scans.get(keyOf(request))?.scan;
  }

  /** Returns false if there is no space for another scan. Evicting one instead could keep all of them from ever ending. */
  keep(request: BulkMessage, scan: DeletionScan, at: number): boolean {
    const key = keyOf(request);
    if (this.#scans.size >= SCANS_MAX && !this.#scans.has(key)) return false;
    this.#scans.set(key, { scan, usedAt: at });
    return true;
  }

  end(request: BulkMessage): void {
    this.#scans.delete(keyOf(request));
  }
}

function keyOf({ key: _, ...request }: BulkMessage): string {
  return JSON.stringify(request, Object.keys(request).sort());
}
