/** What a run leaves in its folder beside the logs of its processes. Lines are written at once, so that a crash loses none. */
import { appendFileSync, cpSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Entry } from '../../src/domain/base/events.ts';
import { ConclaveError } from '../../src/index.ts';

const LAST_LINES = 5;

/** The latest faults and errors of a run, for a reader who has its output and not its folder. */
export function lastLinesIn(folder: string): string {
  return ['faults.log', 'errors.log']
    .filter((file) => existsSync(join(folder, file)))
    .flatMap((file) => {
      const lines = readFileSync(join(folder, file), 'utf8').trimEnd().split('\n');
      return [`the end of ${file}:`, ...lines.slice(-LAST_LINES)];
    })
    .join('\n');
}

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
      try {
        if (store !== copy) cpSync(store, copy, { recursive: true });
      } catch (error) {
        // A server that still runs may remove a file during the copy. That must not hide why the run failed.
        this.noteError(error);
      }
    }
  }

  #append(file: string, line: string): void {
    appendFileSync(join(this.#folder, file), `${line}\n`);
  }
}
