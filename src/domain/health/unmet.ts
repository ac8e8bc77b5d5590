/** Describes the pending tasks that no agent can take. */
import { withFleetOption } from '../../lib/suggestions.ts';
import type { InTense } from '../../lib/tense.ts';
import type { Requirement } from '../placement/eligibility/requirement.ts';
import type { Lack } from '../placement/eligibility/rules.ts';
import { textsForLack } from '../placement/explain/rule-texts.ts';

/** A requirement of pending tasks that no present member can meet. */
export interface Unmet {
  readonly requirement: Requirement;
  /** Number of pending tasks with this requirement. */
  readonly tasks: number;
  readonly lack: Lack;
}

export function unmetText({ requirement, tasks: count, lack }: Unmet, verb: InTense): string {
  const isOne = count === 1;
  const tasks = `${count} pending ${isOne ? 'task' : 'tasks'}`;
  const tasksNeed = `${tasks} of type \`${requirement.type}\` ${verb(isOne ? 'needs' : 'need', 'needed')}`;
  return textsForLack(lack).unmet(lack, requirement, { tasks, tasksNeed, isOne, verb });
}

/** Undefined if the text says what to do. */
export function unmetRemedy({ requirement, lack }: Unmet, fleet: string): string | undefined {
  const remedy = textsForLack(lack).remedy?.(lack, requirement);
  return remedy === undefined ? undefined : withFleetOption(remedy, fleet);
}

/** The narrowest filter of a task list that has these tasks. */
export function unmetFilter({ requirement: { type, capabilities }, lack }: Unmet): {
  type: string;
  status: string;
  capability?: string;
} {
  const capability = 'capability' in lack ? lack.capability : capabilities[0];
  return { type, status: 'pending', ...(capability !== undefined && { capability }) };
}
