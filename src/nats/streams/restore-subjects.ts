/**
 * A restore closes a stream by giving it a subject on which nothing is published. No process can write to a closed stream, and agents
 * of every release refuse to open a closed ledger.
 *
 * - A stream is `staged` from the moment that a restore creates it until all streams are complete. This matters because a standalone
 *   server keeps the part of a stream that it had received when a restore was cut off, and that part looks like a whole, older ledger.
 * - A ledger is `examined` while a restore checks that it holds no work, before deleting it.
 */
import type { Json } from './jetstream-api.ts';

export type Closure = 'staged' | 'examined';

const closedForm = /^_conclave-restore\.[^.]+\.(staged|examined)$/;

export function closed(config: Json, closure: Closure): Json {
  return { ...config, subjects: [`_conclave-restore.${String(config['name'])}.${closure}`] };
}

/** Null for a stream that no restore has closed. */
export function closureOf(config: Json): Closure | null {
  return (closedForm.exec(String(config['subjects']))?.[1] as Closure | undefined) ?? null;
}

export function unfinishedRestoreText(stream: string): string {
  return `a restore of stream ${stream} is running or was interrupted; if none is running, run \`conclave restore\` again`;
}
