/** Why a source waits or has stopped, and what an operator can do about it. */
import type { TaskError } from '../base/task-error.ts';
import { commandText } from '../base/work-problems.ts';

/** The source continues by itself once such a cause is gone. */
export type WaitCause = 'missing' | 'forbidden' | 'retention' | 'unavailable' | 'full' | 'paused' | 'version';

/** The causes for which a source's task fails, with the codes of its error. */
export const stopCodes = {
  replaced: 'STREAM_REPLACED',
  trimmed: 'STREAM_TRIMMED',
  gap: 'STREAM_GAP',
  rewound: 'STREAM_REWOUND',
  otherStream: 'OTHER_STREAM',
  refusals: 'TOO_MANY_REFUSED',
  failed: 'SOURCE_FAILED',
} as const;
export type StopCause = keyof typeof stopCodes;

/**
 * The field that the refusal of a commit names if the cause is a pause, a full fleet, the wait for a wider version, a position that is not the stored
 * one, or a second reading that no recipient needs. The message of `holder` is a task's id.
 */
export const refusalFields = {
  paused: 'source.pause',
  awaited: 'source.skipsAdded',
  moved: 'source.after',
  holder: 'source.holder',
  reread: 'source.reread',
  room: 'source.room',
} as const;

export interface SourceProblem<Cause> {
  readonly cause: Cause;
  readonly text: string;
}

export function stopOf({ code, message }: TaskError): SourceProblem<StopCause> {
  const causes = Object.keys(stopCodes) as StopCause[];
  return { cause: causes.find((each) => stopCodes[each] === code) ?? 'failed', text: message };
}

/** `cause` may come from the heartbeat of a later release. */
export function sourceRemedy(
  fleet: string,
  {
    name,
    task,
    position,
  }: { readonly name: string; readonly task: string; readonly position: number | string | null },
  cause: string,
): string {
  const seek = (to: string): string => commandText(fleet, `source seek ${name} ${to}`);
  const next = typeof position === 'number' ? String(position + 1) : 'SEQUENCE';
  const repeats = 'repeats the effects of any message that was read before';
  const retry = commandText(fleet, `retry ${task}`);
  const remedies: Readonly<Record<WaitCause | StopCause, string>> = {
    missing: 'create the stream, or correct `stream` in defineSource',
    forbidden:
      "give the role `source` for this stream to every NATS user that reads it, and give a connection of your own that role's inboxPrefix",
    retention:
      'use a stream with `limits` retention, or the recipe for work queues in the guide "With your NATS streams"',
    unavailable: 'check the stream with `nats stream info`, and the connection to its servers',
    full: 'let the recipient or the open tasks catch up, and retry a recipient that has failed; the messages stay in the stream',
    paused: `end the pause with ${commandText(fleet, 'resume NAME')}`,
    version: `start an agent with that definition, or give up the messages that only it reads with ${commandText(fleet, `retire source:${name}`)}`,
    replaced: `if it is a complete copy of the former stream, run ${seek(next)}; if it is a new stream, run ${seek('first')}, which ${repeats}`,
    trimmed: `run ${seek('first')} to accept the loss, and let the stream keep its messages longer; if it removes messages by design, set \`gaps: 'skip'\` and run ${retry}`,
    gap: `run ${seek('SEQUENCE')} with the sequence after the gap to accept the loss; to pass every gap, set \`gaps: 'skip'\` and run ${retry}`,
    rewound: `run ${seek('SEQUENCE')} with the next sequence to read; seeking back ${repeats}`,
    otherStream: `once every agent names the new stream, run ${seek('first')}, which ${repeats}; or deploy the former stream again and run ${retry}`,
    refusals: `correct \`route\` or the recipients, run ${retry}, and retry the refused messages`,
    failed: `remove the cause and run ${retry}, or skip messages with ${seek('SEQUENCE')}`,
  };
  return new Map(Object.entries(remedies)).get(cause) ?? "see the log of the source's agent";
}
