/** Reports the agents that placement has excluded from a type, and logs each change in how it treats a failing agent. */
import { nameList, type WorkFinding } from '../../../domain/base/work-problems.ts';
import { failingText, type FailingAgent } from '../../../domain/placement/choice/failing/failing-agent.ts';
import type { Log } from '../../messaging/log.ts';

export class ExcludedAgents {
  readonly #log: Log;
  #known = new Map<string, FailingAgent>();

  constructor(log: Log) {
    this.#log = log;
  }

  /** A streak without an exclusion does not degrade the fleet, because bad payloads cause streaks on sound agents. */
  check(failing: readonly FailingAgent[]): WorkFinding | null {
    this.#logChanges(failing);
    const excluded = failing.filter(({ isExcluded }) => isExcluded);
    const [first] = excluded;
    if (first === undefined) return null;
    const [, ...others] = new Set(excluded.map(({ agent }) => agent));
    const rest = others.length === 0 ? '' : `; also excluded from a type: ${nameList(others)}`;
    return {
      subject: first.agent,
      names: [first.type, ...others],
      count: 1 + others.length,
      text: `agent \`${first.agent}\` ${failingText(first)}${rest}`,
      remedy: 'repair the agent; a restart or a successful probe ends the exclusion',
    };
  }

  #logChanges(failing: readonly FailingAgent[]): void {
    const before = this.#known;
    this.#known = new Map(failing.map((each) => [`${each.agent} ${each.type} ${each.isExcluded}`, each]));
    for (const [key, each] of this.#known) {
      if (before.has(key)) continue;
      const { agent, type, error, isExcluded } = each;
      this.#log[isExcluded ? 'warn' : 'info'](
        { subject: agent, type, error },
        `agent ${agent} ${failingText(each)}`,
      );
    }
    for (const [key, { agent, type, isExcluded }] of before)
      if (isExcluded && !this.#known.has(key))
        this.#log.info({ subject: agent, type }, `agent ${agent} is no longer excluded from \`${type}\``);
  }
}
