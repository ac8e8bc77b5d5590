/** The steps that an attempt is running. Like progress, they travel in heartbeats, and what does not fit is omitted. */
import { NAME_LENGTH_MAX } from '../../domain/base/workflow-bounds.ts';
import { firstCharacters } from '../../lib/cut-text.ts';
import { encode } from '../../wire/encoding/codec.ts';
import { STEP_NAMES_MAX, type Heartbeat } from '../../wire/messages/heartbeats.ts';

export type RunningSteps = NonNullable<Heartbeat['steps']>[number];

interface StepRunner {
  readonly id: string;
  readonly attempt: number;
  readonly durable: {
    readonly runningSteps: (() => readonly { readonly name: string; readonly startedAt: number }[]) | null;
  } | null;
}

/** Maximum bytes of step names in one heartbeat. */
const STEPS_BYTES_MAX = 32_768;

/** Pass the oldest attempts first: a step that hangs is the one that people look for. */
export function listedSteps(running: Iterable<StepRunner>): RunningSteps[] {
  const listed: RunningSteps[] = [];
  let bytes = 0;
  for (const { id, attempt, durable } of running) {
    const all = durable?.runningSteps?.();
    if (all === undefined || all.length === 0) continue;
    const first = all.slice(0, STEP_NAMES_MAX);
    const names = first.map(({ name }) => firstCharacters(name, NAME_LENGTH_MAX));
    const steps = { id, attempt, names, since: first.map(({ startedAt }) => startedAt), total: all.length };
    bytes += encode(steps, 'json').length + 1;
    if (bytes > STEPS_BYTES_MAX) break;
    listed.push(steps);
  }
  return listed;
}
