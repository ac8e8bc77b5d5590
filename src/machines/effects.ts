/** What steps ask of the fleet, and how several steps become one set of changes. */
import type { AnyEventObject } from 'xstate';
import { NAME_LENGTH_MAX, NOTE_LENGTH_MAX, STATES_MAX } from '../domain/base/workflow-bounds.ts';
import { truncated } from '../lib/cut-text.ts';
import type { Changes } from '../wire/messages/workflows.ts';
import { MACHINE, statePaths, type StoredMachine } from './stored.ts';

type ItemOf<Field extends keyof Changes> =
  NonNullable<Changes[Field]> extends readonly (infer Item)[] ? Item : never;

export type StepEffect =
  | { readonly kind: 'task'; readonly child: ItemOf<'children'> }
  | { readonly kind: 'vote'; readonly child: ItemOf<'votes'> }
  | { readonly kind: 'send'; readonly send: ItemOf<'sends'> }
  | { readonly kind: 'cancel'; readonly key: string }
  | { readonly kind: 'emit'; readonly event: AnyEventObject };

/** What came of one message or timer, or of starting or migrating the instance. */
export interface MachineStep {
  readonly stored: StoredMachine;
  readonly effects: readonly StepEffect[];
  /** Number of the message that it read. */
  readonly read?: number;
  /** The machine's output, if it is done. */
  readonly output?: unknown;
}

/** The changes of consecutive steps. A child that one of them starts and another stops is never submitted. */
export function changesOf(steps: readonly MachineStep[]): Changes {
  const last = steps.at(-1);
  if (last === undefined) return {};
  const states = statePaths(last.stored.snapshot.value)
    .filter((path) => path !== '' && path.length <= NAME_LENGTH_MAX)
    .slice(0, STATES_MAX);
  const read: number[] = [];
  const effects: StepEffect[] = [];
  for (const step of steps) {
    if (step.read !== undefined) read.push(step.read);
    for (const effect of step.effects) effects.push(effect);
  }
  return {
    values: [{ name: MACHINE, value: last.stored, kind: MACHINE }],
    states,
    note:
      states.length === 0
        ? 'waits for an event'
        : truncated(`in state ${states.join(', ')}`, NOTE_LENGTH_MAX - 1),
    ...(read.length === 0 ? {} : { read }),
    ...(effects.length === 0 ? {} : requestsOf(effects)),
  };
}

function requestsOf(effects: readonly StepEffect[]): Changes {
  const stopped = new Set(effects.flatMap((each) => (each.kind === 'cancel' ? [each.key] : [])));
  const cancel = new Set(stopped);
  const children: ItemOf<'children'>[] = [];
  const votes: ItemOf<'votes'>[] = [];
  const sends: ItemOf<'sends'>[] = [];
  for (const effect of effects) {
    if (effect.kind === 'task' && !cancel.delete(effect.child.key)) children.push(effect.child);
    else if (effect.kind === 'vote' && !cancel.delete(effect.child.key)) votes.push(effect.child);
    else if (effect.kind === 'send' && !('child' in effect.send.to && stopped.has(effect.send.to.child)))
      sends.push(effect.send);
  }
  const lists = Object.entries({ cancel: [...cancel], children, votes, sends });
  return Object.fromEntries(lists.filter(([, list]) => list.length > 0));
}
