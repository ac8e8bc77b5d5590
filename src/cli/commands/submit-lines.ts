/** `conclave submit --jsonl`: one task for each line of a JSON Lines file, stored in order, in atomic batches. */
import { statSync } from 'node:fs';
import { ConclaveError, errorKinds, isNotApplied, problemOf } from '../../domain/base/errors.ts';
import { fileBytesMax, STANDARD_INPUT, type InputFile } from '../../files/read-file.ts';
import type { Fleet, TaskHandle, TaskInput } from '../../index.ts';
import { counted } from '../../lib/counted.ts';
import { readJsonLines, type JsonLine } from '../input/json-lines.ts';

/** Batch limits that fit one submit under the default settings. */
export const BATCH_TASKS = 1_000;
export const BATCH_BYTES = 400_000;

export interface LineSubmission {
  readonly fleet: Pick<Fleet, 'submitMany'>;
  /** `-` for standard input. */
  readonly path: string;
  /** The options of every task. An idempotency key gets `:<line>` appended. */
  readonly task: TaskInput;
  /** Stops the submission once the batch in flight is answered. */
  readonly interrupted: Promise<void>;
  /** Called after each batch. `total` is null for a pipe. */
  readonly onStored: (
    batch: readonly StoredLine[],
    progress: { stored: number; total: number | null },
  ) => void;
}

export interface StoredLine {
  readonly line: number;
  readonly handle: TaskHandle;
}

/** A regular file is parsed completely before its first task is stored. Every error says which lines were stored. */
export async function submitLines({
  fleet,
  path,
  task,
  interrupted,
  onStored,
}: LineSubmission): Promise<void> {
  const file: InputFile = {
    field: 'jsonl',
    path: path === '-' ? STANDARD_INPUT : path,
    bytesMax: fileBytesMax.value,
  };
  const position: Position = { stored: 0, lastLine: 0, inFlight: [] };
  let total: number | null = null;
  let isInterrupted = false;
  const untilInterrupted = async function* (): AsyncGenerator<readonly JsonLine[]> {
    const chunks = readJsonLines(file);
    let wake = (): void => undefined;
    void interrupted.then(() => {
      isInterrupted = true;
      wake();
    });
    for (;;) {
      // A pipe may stay silent for ever, so an interrupt must end the wait for the next chunk.
      const next = await new Promise<IteratorResult<readonly JsonLine[]> | null>((resolve, reject) => {
        wake = () => resolve(null);
        if (isInterrupted) wake();
        else chunks.next().then(resolve, reject);
      });
      if (next === null) throw new ConclaveError('CLOSED', 'interrupted');
      if (next.done === true) return;
      yield next.value;
    }
  };
  const store = async (batch: readonly JsonLine[]): Promise<void> => {
    if (isInterrupted) throw new ConclaveError('CLOSED', 'interrupted');
    position.inFlight = batch;
    let handles: TaskHandle[];
    try {
      handles = await fleet.submitMany(batch.map((line) => taskFor(task, line)));
    } catch (error) {
      if (batch.length === 1 || !['INVALID', 'TOO_LARGE', 'CONFLICT'].includes(problemOf(error).code))
        throw error;
      // Nothing of a refused batch is stored. Halving it finds the line at fault, or a size that the fleet accepts.
      await store(batch.slice(0, batch.length >> 1));
      await store(batch.slice(batch.length >> 1));
      return;
    }
    position.inFlight = [];
    position.stored += batch.length;
    position.lastLine = batch.at(-1)?.line ?? 0;
    onStored(
      handles.map((handle, i) => ({ line: batch[i]?.line ?? 0, handle })),
      { stored: position.stored, total },
    );
  };
  try {
    if (isRegularFile(file)) {
      total = 0;
      for await (const lines of untilInterrupted()) total += lines.length;
    }
    const optionBytes = Buffer.byteLength(JSON.stringify(task));
    for await (const lines of untilInterrupted())
      for (const batch of batchesOf(lines, optionBytes)) await store(batch);
  } catch (error) {
    throw withPosition(error, position);
  }
}

interface Position {
  stored: number;
  lastLine: number;
  inFlight: readonly JsonLine[];
}

function isRegularFile({ path }: InputFile): boolean {
  try {
    return path !== STANDARD_INPUT && statSync(path).isFile();
  } catch {
    // Reading the file reports the error.
    return false;
  }
}

function taskFor(task: TaskInput, { line, value }: JsonLine): TaskInput {
  const key = task.idempotencyKey;
  return { ...task, payload: value, ...(key === undefined ? {} : { idempotencyKey: `${key}:${line}` }) };
}

function* batchesOf(lines: readonly JsonLine[], optionBytes: number): Generator<readonly JsonLine[]> {
  let batch: JsonLine[] = [];
  let bytes = 0;
  for (const line of lines) {
    if (
      batch.length === BATCH_TASKS ||
      (batch.length > 0 && bytes + line.bytes + optionBytes > BATCH_BYTES)
    ) {
      yield batch;
      [batch, bytes] = [[], 0];
    }
    batch.push(line);
    bytes += line.bytes + optionBytes;
  }
  if (batch.length > 0) yield batch;
}

function withPosition(error: unknown, { stored, lastLine, inFlight }: Position): ConclaveError {
  const { code, message, fields = [] } = problemOf(error);
  const [first, last] = [inFlight[0]?.line, inFlight.at(-1)?.line];
  const lines = first === last ? `line ${first ?? 0}` : `lines ${first ?? 0} to ${last ?? 0}`;
  // Without a reply, the leader may have stored the batch.
  const isUnanswered = errorKinds[code].status >= 500 || code === 'CLOSED';
  const isUnknown = first !== undefined && isUnanswered && !isNotApplied(error);
  const parts = [
    first === undefined ? message : `${lines}: ${message}`,
    stored === 0
      ? `no task was ${isUnknown ? 'confirmed' : 'stored'}`
      : `stored: ${counted(stored, 'task')}, up to line ${lastLine}`,
    ...(isUnknown ? [`${lines} may have been stored too (all or none)`] : []),
    ...(stored > 0 || isUnknown
      ? [`not stored: everything after line ${isUnknown ? (last ?? 0) : lastLine}`]
      : []),
  ];
  return new ConclaveError(code, parts.join('; '), { fields, cause: error });
}
