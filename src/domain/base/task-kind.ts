/**
 * What a task is, as far as the ledger knows. Code that treats the kinds differently switches over `kindOf` without a default, so that
 * the compiler names every such place.
 */
import type { Task } from './state.ts';

/**
 * - `plain`: it keeps nothing between its attempts.
 * - `workflow`: it keeps records, messages or children, and each attempt replays its handler.
 * - `machine`: an instance of a statechart, which continues from its stored state.
 * - `actor`: made by `defineActor`. It continues from its stored state, and its messages are calls.
 */
export const taskKinds = ['plain', 'workflow', 'machine', 'actor'] as const;
export type TaskKind = (typeof taskKinds)[number];

/**
 * Only a handler knows what it is, so an actor or a machine counts as a plain task or a workflow until it has stored its first state.
 * The kind never changes after that, and a cold task keeps it.
 */
export function kindOf({ spec, durable }: Pick<Task, 'spec' | 'durable'>): TaskKind {
  if (durable?.isActor === true) return 'actor';
  if (spec.parent?.actor === 'machine') return 'machine';
  if (durable === undefined) return 'plain';
  return durable.states.length > 0 || durable.saved.get('machine')?.kind === 'machine'
    ? 'machine'
    : 'workflow';
}
