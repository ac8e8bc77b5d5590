/** Everything that is observed of one task while it runs a generated program on Conclave. */
import type { CheckedInput } from '../../../src/sdk/check/read-input.ts';
import type { Mode } from './features.ts';
import type { Facts } from './interpret.ts';
import type { Program } from './programs.ts';

interface Difference {
  readonly kind: string;
  readonly detail: string;
}

interface Line {
  readonly at: number;
  readonly text: string;
}

export interface Effect {
  /** `name#use.try state` for a step, with `outer/` before an inner one. Otherwise `name state`. */
  readonly text: string;
  readonly facts: Facts;
  readonly isInner: boolean;
  /** It is a try that throws. */
  readonly fails: boolean;
  /** The ledger certainly knows of it: it is a child, start or send, or the handler was given its result. */
  isStored: boolean;
}

/** An attempt whose program has returned or thrown. */
export interface Finish {
  readonly ends: readonly string[];
  /** Also those that other branches got after the handler had ended. */
  readonly allEnds: readonly string[];
  readonly facts: Facts;
  readonly saves: ReadonlyMap<string, number>;
  readonly isChanged: boolean;
  readonly outcome: unknown;
}

export class Run {
  readonly program: Program;
  readonly mode: Mode;
  readonly timeline: Line[] = [];
  readonly effects: Effect[] = [];
  readonly differences: Difference[] = [];
  /** The errors of attempts that Conclave has failed. */
  readonly refusals: string[] = [];
  /** The facts with which each child, start and send was begun, by the text of its effect. */
  readonly requests = new Map<string, Facts>();
  /** The idempotency key of each step. */
  readonly keys = new Map<string, string>();
  /** What `now()` and `uuid()` gave when each operation began, by `name#use`. */
  readonly times = new Map<string, number>();
  readonly uuids = new Map<string, string>();
  /** The descendants that have acquired their resource and not released it. */
  readonly holders = new Set<string>();
  /** By the number of the attempt. */
  readonly finishes = new Map<number, Finish>();
  /** What the attempts of a strict task were given, from the second on. */
  readonly replays: { readonly input: CheckedInput; readonly isChanged: boolean }[] = [];
  /** By the number of the attempt. One that was lost or has failed has none. */
  readonly attemptEnds = new Map<number, 'diverged' | 'went on'>();
  /** What the check says of those replays. */
  readonly verdicts: string[] = [];
  lastAttempt = 0;
  /** The stored value of the save `progress`. */
  progress = 0;
  hasHadOutage = false;
  hasReachedLastSleep = false;
  hasStartedCleanup = false;
  /** `open` also stands for a task that did not end in time. */
  status: 'unsubmitted' | 'open' | 'continued' | 'completed' | 'failed' | 'refused' | 'cancelled' =
    'unsubmitted';
  /** The result or error of the task, or the payload of the successor. */
  outcome: unknown;
  readonly #now: () => number;

  constructor(program: Program, mode: Mode, now: () => number) {
    this.mode = mode;
    this.program = program;
    this.#now = now;
  }

  log(text: string): void {
    this.timeline.push({ at: this.#now(), text });
  }

  differ(kind: string, detail: string): void {
    this.differences.push({ kind, detail });
    this.log(`DIFFERENCE ${kind}: ${detail}`);
  }

  happen(effect: Effect): void {
    this.log(`EFFECT ${effect.text}`);
    if (this.effects.some(({ text, isStored }) => isStored && text === effect.text))
      this.differ('effect repeated', effect.text);
    this.effects.push(effect);
  }
}
