/** Passes on what the handler of a running attempt writes and logs, with the step that it comes from. */
import type { AgentOutput, Writer } from '../output/agent-output.ts';
import { encodeLog, encodeValue } from '../output/encode-piece.ts';
import type { RunningAttempt } from './running-attempt.ts';

type Output = Pick<AgentOutput, 'write' | 'addToLogTail'>;

/** Throws `INVALID` or `TOO_LARGE`. */
export function writeValue(output: Output, running: RunningAttempt, value: unknown): void {
  if (running.isRevoked !== true) output.write(running, encodeValue(value), writerIn(running));
}

export function writeLog(output: Output, running: RunningAttempt, text: unknown, fields: unknown): void {
  const piece = encodeLog(text, fields);
  if (running.isRevoked === true) output.addToLogTail(running, piece);
  else output.write(running, piece, writerIn(running));
}

function writerIn({ durable }: RunningAttempt): Writer {
  return durable?.writer?.() ?? (durable?.isReplaying === true ? 'replay' : 'handler');
}
