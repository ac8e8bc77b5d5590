/** The text of each reason why an agent cannot take a task, with its remedy. */
import { assertNever } from '../../../lib/assert.ts';
import { NAMES_MAX, namesAndRest } from '../../../lib/name-list.ts';
import type { RunningRole } from '../../base/actor-tasks.ts';
import { usedSlots, type Member } from '../../base/state.ts';
import { holdingText, type Holding } from '../../capacity/holding.ts';
import { featuresRemedy, featuresText, type AgentFeature } from '../../formats/agent-features.ts';
import { versionRemedy } from '../../versions/version-text.ts';
import { FIRST_VERSION, versionIn, type AnnouncedVersions } from '../../versions/versions.ts';
import type { Obstacle, ObstacleKind } from './explanation.ts';
import type { Requirement } from '../eligibility/requirement.ts';

export function handlerText({ type, source }: Requirement): Obstacle {
  return {
    kind: 'handler',
    text: `has no handler for \`${type}\``,
    remedy:
      source === undefined
        ? `start it with a handler for \`${type}\`, or one for any type (\`*\`)`
        : `start it with the handler of the source \`${source}\``,
  };
}

export function capabilityText(missing: readonly string[]): Obstacle {
  const names = quoted(missing);
  return {
    kind: 'capability',
    text: `lacks ${names}`,
    remedy: `give it ${names}, or require fewer capabilities`,
  };
}

/** Reported as a missing capability, because the MCP server of release 0.2.0 rejects any kind that it does not know. */
export function sizeText(needed: number, maxPayload: number): Obstacle {
  return {
    kind: 'capability',
    text: `cannot receive it: its NATS server has a max_payload of ${maxPayload} bytes`,
    remedy: `raise max_payload of that server to ${needed} or more, or submit a smaller payload`,
  };
}

/** Reported as a missing capability, for the same reason. */
export function featureText(features: readonly AgentFeature[]): Obstacle {
  return {
    kind: 'capability',
    text: `has not announced that it accepts ${featuresText(features)}`,
    remedy: featuresRemedy(features),
  };
}

/** Reported as a missing handler, for the same reason. */
export function versionText(requirement: Requirement, versions: AnnouncedVersions | undefined): Obstacle {
  const { type, version = FIRST_VERSION } = requirement;
  const own = versions === 'none' ? null : versionIn(versions, type);
  return {
    kind: 'handler',
    text: `${own === null ? 'announces no version' : `has version ${own}`} of \`${type}\`, and the task needs version ${version}`,
    remedy: versionRemedy(type, version, own),
  };
}

export const HELD_RESULTS_REMEDY = 'enlarge the value stream, or let tasks with large values end';

/** Reported as a lack of slots, for the same reason. */
export function heldResultsText(holding: Holding, type: string): Obstacle {
  return {
    kind: 'slots',
    text: `${holdingText(holding)}, and takes no more tasks of \`${type}\``,
    remedy: HELD_RESULTS_REMEDY,
  };
}

export function fullRoleText(role: RunningRole): Obstacle {
  return {
    kind: 'slots',
    text: `runs as many ${role === 'promise' ? 'promises' : 'callbacks'} as it can, and keeps its last slot for other work`,
    remedy: 'start another agent, or give it more slots',
  };
}

export function retiredText({ id }: Member): Obstacle {
  return { kind: 'handler', text: 'is retired', remedy: `conclave resume ${id}` };
}

export const olderSourceText: Obstacle = {
  kind: 'handler',
  text: 'has a lower version of the source than another agent',
  remedy: 'wait for an agent with the higher version; this one gets the task once there is none',
};

export const olderHookText: Obstacle = {
  kind: 'handler',
  text: "has a lower version than the hook's payload",
  remedy: 'wait for an agent with that version; this one gets the hook once there is none',
};

export const otherCodeText: Obstacle = {
  kind: 'handler',
  text: 'runs code that does not know the stored state',
  remedy: 'wait for an agent with other code; the task fails with MACHINE_CHANGED once there is none',
};

export function obstacleText(
  kind: Exclude<ObstacleKind, 'handler' | 'capability'>,
  member: Member,
): Obstacle {
  const { id, profile, lingering } = member;
  switch (kind) {
    case 'slots': {
      const used = `${usedSlots(member)} of ${profile.slots} slots are in use`;
      const deaf =
        lingering.size === 0
          ? ''
          : `, ${lingering.size} by handlers that are still running after their attempt ended`;
      return { kind, text: used + deaf, remedy: 'wait until one is free, or give it more slots' };
    }
    case 'apart':
      return {
        kind,
        text: `takes no new tasks: task ${member.apart ?? ''} must run alone there`,
        remedy: 'wait until that task has ended, or cancel it',
      };
    case 'draining':
      return { kind, text: 'is draining', remedy: `conclave resume ${id}` };
    case 'suspect':
      return {
        kind,
        text: 'has missed heartbeats',
        remedy: 'wait: it is alive again if it responds before the timeout, and dead otherwise',
      };
    case 'dead':
      return { kind, text: 'is dead', remedy: 'start it again' };
    case 'left':
      return { kind, text: 'has left', remedy: 'start it again' };
    default:
      return assertNever(kind);
  }
}

export function quoted(names: readonly string[]): string {
  return namesAndRest(
    names.slice(0, NAMES_MAX).map((name) => `\`${name}\``),
    names.length,
  );
}
