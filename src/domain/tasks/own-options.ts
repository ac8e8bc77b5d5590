/**
 * The options by which an agent tells whether a task was submitted without the `defaults` of its type. Keys, names and points in time are
 * not among them, since a type may compute others at each call.
 */
import type { TaskSpec } from './task-spec.ts';

/** What a task has if it is given no such option. That of `maxRetries` is a setting of the leader. */
export const fleetDefaults = {
  priority: 5,
  requiredCapabilities: [],
  runTimeoutMs: null,
  approval: null,
  group: null,
  cost: 1,
  agent: null,
  daemon: false,
  tags: [],
} as const;

export type ComparedOption = keyof typeof fleetDefaults | 'maxRetries';

const storedOptions = ['group', 'cost', 'agent', 'daemon', 'tags'] as const;

/** The options in which the task does not have the fleet's default. */
export function ownOptionsOf(spec: TaskSpec, defaultRetries: number): ComparedOption[] {
  const own: ComparedOption[] = [];
  if (spec.maxRetries !== defaultRetries) own.push('maxRetries');
  if (spec.priority !== fleetDefaults.priority) own.push('priority');
  if (spec.requiredCapabilities.length > 0) own.push('requiredCapabilities');
  if (spec.runTimeoutMs !== null) own.push('runTimeoutMs');
  if (spec.proposal !== null) own.push('approval');
  if (spec.options !== undefined)
    for (const name of storedOptions) if (spec.options[name] !== undefined) own.push(name);
  return own;
}

/** The options that cannot be combined with each option. */
const rivals = new Map<string, readonly string[]>([
  ['delayMs', ['runAt']],
  ['runAt', ['delayMs']],
  ['daemon', ['runTimeoutMs', 'expiresMs']],
  ['runTimeoutMs', ['daemon']],
  ['expiresMs', ['daemon']],
  ['once', ['replaces']],
  ['replaces', ['once']],
  ['maxDelayMs', ['once']],
]);

/** Whether the submitter has given this option, or one that cannot be combined with it. */
export function isDefaultOverruled(name: string, own: readonly string[]): boolean {
  return own.includes(name) || rivals.get(name)?.some((each) => own.includes(each)) === true;
}
