/** `fleet.tries`. It is put together from three reads, so it needs nothing new of the leader. */
import { invalidField } from '../../domain/base/errors.ts';
import type { TaskTry, TrySources } from '../../domain/workflows/tries.ts';
import type { OutputPiece } from '../../runtime/output/pieces.ts';
import { checkNames } from '../../wire/validation/unknown-name.ts';
import { readWorkflow } from './named.ts';
import { readOutput } from './output.ts';
import type { FleetSession } from './session.ts';

export interface TriesOptions {
  /** Lists only the tries of this step. Default: all. */
  readonly step?: string | undefined;
}

export interface TaskTries {
  /** Oldest first. */
  readonly tries: readonly TaskTry[];
  /** False if some of the task's output is no longer available, so that log lines may be missing. */
  readonly isLogComplete: boolean;
}

/** Enough of a saved value for the message of a stored failure. */
export const TRIES_PREVIEW_LENGTH = 400;

export async function readTries(
  session: FleetSession,
  id: string,
  options: TriesOptions,
): Promise<TaskTries> {
  checkNames<TriesOptions>(options, { step: true });
  if (typeof (options.step ?? '') !== 'string') throw invalidField('step', 'must be a string');
  const task = await session.caller.call('task', { id, preview: 0 });
  const { saved } = await readWorkflow(session, { id: task.id }, { preview: TRIES_PREVIEW_LENGTH });
  return triesFrom({ ...task, saved }, readOutput(session, task.id, { follow: false }), options);
}

export async function triesFrom(
  sources: TrySources,
  output: AsyncIterable<OutputPiece>,
  { step }: TriesOptions,
): Promise<TaskTries> {
  // Every client loads this file, and few of them ever ask for tries.
  const { listTries, TryLogs } = await import('../../domain/workflows/tries.ts');
  const logs = new TryLogs();
  let isLogComplete = true;
  for await (const piece of output) {
    if (piece.kind === 'log') logs.add(piece);
    else if (piece.kind === 'gap') isLogComplete = false;
  }
  const tries = listTries(sources, logs).filter((each) => step === undefined || each.step === step);
  return { tries, isLogComplete };
}
