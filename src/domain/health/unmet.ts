/** Describes the pending tasks that no agent can take. */
import { withFleetOption } from '../../lib/suggestions.ts';
import type { InTense } from '../../lib/tense.ts';
import { featuresText } from '../formats/agent-features.ts';
import { type Lack, tooLargeText } from '../placement/eligibility/ability.ts';
import type { Requirement } from '../placement/eligibility/requirement.ts';
import { versionLackText, versionRemedy } from '../versions/version-text.ts';
import { retiredRemedy } from '../placement/eligibility/retirement.ts';

/** A requirement of pending tasks that no present member can meet. */
export interface Unmet {
  readonly requirement: Requirement;
  /** Number of pending tasks with this requirement. */
  readonly tasks: number;
  readonly lack: Lack;
}

export function unmetText({ requirement, tasks, lack }: Unmet, verb: InTense): string {
  const { type, capabilities } = requirement;
  const one = tasks === 1;
  const what = `${tasks} pending ${one ? 'task' : 'tasks'}`;
  const needs = verb(one ? 'needs' : 'need', 'needed');
  const has = verb('has', 'had');
  switch (lack.kind) {
    case 'capability':
      return `${what} ${needs} \`${lack.capability}\`, which no agent ${has}`;
    case 'handler':
      return `${what} ${verb(one ? 'is' : 'are', one ? 'was' : 'were')} of type \`${type}\`, which no agent ${verb('handles', 'handled')}`;
    case 'agent':
      return `${what} of type \`${type}\` ${needs} agent \`${lack.agent}\`, which ${verb('is', 'was')} away or unable to run ${one ? 'it' : 'them'}`;
    case 'size':
      return `${what} of type \`${type}\` ${needs} ${tooLargeText(requirement, lack.maxPayload)}`;
    case 'feature':
      return `${what} of type \`${type}\` ${needs} an agent that accepts ${featuresText(lack.features)}: upgrade one`;
    case 'version':
      return `${what} of type \`${type}\` ${needs} ${versionLackText(lack.needed, lack.highest, has)}`;
    case 'retired':
      return `${what} of type \`${type}\` could run only on retired agents`;
    case 'together':
      return `${what} of type \`${type}\` ${needs} ${quoted(capabilities)}, and no agent that handles the type ${has} all of it`;
  }
}

function quoted(names: readonly string[]): string {
  return names.map((name) => `\`${name}\``).join(', ');
}

/** Undefined if the text says what to do. */
export function unmetRemedy({ requirement, lack }: Unmet, fleet: string): string | undefined {
  if (lack.kind === 'retired') return withFleetOption(retiredRemedy(requirement), fleet);
  if (lack.kind !== 'version') return undefined;
  return withFleetOption(versionRemedy(requirement.type, lack.needed, lack.highest), fleet);
}
