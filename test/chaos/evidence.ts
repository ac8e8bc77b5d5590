/** What a run leaves in its folder beside the logs of its processes. Lines are written at once, so that a crash loses none. */
import { appendFileSync, cpSync } from 'node:fs';
import { join } from 'node:path';
import type { Entry } from '../../src/domain/base/events.ts';
import { ConclaveError } from '../../src/index.ts';

export class Evidence {
  /** The servers' data folders, by the name of the server. */
  stores: Readonly<Record<string, string>> = {};
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
  }

  noteFault(line: string): void {
    this.#append('faults.log', `${new Date().toISOString()} ${line}`);
  }

  noteError(error: unknown): void {
    const text = error instanceof ConclaveError ? `${error.code}: ${error.message}` : String(error);
    this.#append('errors.log', `${new Date().toISOString()} ${text}`);
  }

  noteEntry(sequence: number, entry: Entry): void {
    this.#append('history.jsonl', JSON.stringify({ sequence, ...entry }));
  }

  /** Copies the stores that are on disks of the run's own namespace, which end with it. */
  keepStores(): void {
    for (const [name, store] of Object.entries(this.stores)) {
      const copy = join(this.#folder, `disk-${name}`);
      if (store !== copy) cpSync(store, copy, { recursive: true });
    }
  }

  #append(file: string, line: string): void {
    appendFileSync(join(this.#folder, file), `${line}\n`);
  }
}
