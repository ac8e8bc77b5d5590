/** One protocol rule that an agent must follow, and its test. */
import type { AgentFeature } from '../../domain/formats/agent-features.ts';
import type { Trial, TrialType } from './trial.ts';

export interface Check {
  /** The id shown to users, such as `K7`. */
  readonly id: string;
  /** The rule, from docs/guides/other-languages.md or docs/reference/agent-features.md. */
  readonly rule: string;
  /** The check measures time, so a failure is retried in case the machine was busy. Default false. */
  readonly isTimed?: boolean;
  /** The check applies only to an agent that announces this feature and handles this type. */
  readonly needs?: { readonly feature?: AgentFeature; readonly type: TrialType };
  /** Throws `Broken` if the agent violates the rule. */
  readonly run: (trial: Trial) => Promise<void>;
}
