/** Counts and groups what a check finds, in memory that does not grow with the number of tasks. */
import { foldedName } from '../../domain/workflows/step-names.ts';
import { truncated } from '../../lib/cut-text.ts';
import type { HandlerCheckReport, ReplayGroup, ReplayVerdict } from './types.ts';

export type ReplayFinding = Omit<ReplayGroup, 'type' | 'count' | 'examples'>;
export type Skip = keyof HandlerCheckReport['skipped'];
type Unhandled = NonNullable<HandlerCheckReport['unhandled']>[number];
type Example = ReplayGroup['examples'][number];

const EXAMPLES_MAX = 5;
const REASON_LENGTH_MAX = 1_000;
/** Beyond this, new places share one group for each handler and verdict. */
const GROUPS_MAX = 100;
const worstFirst: readonly ReplayVerdict[] = ['diverges', 'refused', 'undecided', 'adds', 'follows'];

export function findingOf(verdict: ReplayVerdict, more: Partial<ReplayFinding> = {}): ReplayFinding {
  return { version: null, isStrict: false, verdict, expected: null, instead: null, reason: null, ...more };
}

export class ReplayFindings {
  readonly counts = { follows: 0, adds: 0, diverges: 0, refused: 0, undecided: 0 };
  readonly skipped = { checkpoints: 0, withoutSteps: 0 };
  readonly #unhandled = new Map<string, Unhandled & { count: number }>();
  readonly #groups = new Map<string, ReplayGroup & { count: number; examples: Example[] }>();

  get groups(): ReplayGroup[] {
    const rank = ({ verdict }: ReplayGroup): number => worstFirst.indexOf(verdict);
    return [...this.#groups.values()].sort((a, b) => rank(a) - rank(b) || b.count - a.count);
  }

  get unhandled(): Unhandled[] {
    return [...this.#unhandled.values()].sort((a, b) => b.count - a.count);
  }

  addUnhandled(type: string, version: number | null, count = 1): void {
    this.#unhandled.getOrInsertComputed(`${type} ${version}`, () => ({ type, version, count: 0 })).count +=
      count;
  }

  add(type: string, example: Example, found: ReplayFinding): void {
    const hasCapacity = this.#groups.size < GROUPS_MAX || this.#groups.has(keyOf(type, found));
    const finding =
      hasCapacity || found.reason === null
        ? { ...found, reason: found.reason && truncated(found.reason, REASON_LENGTH_MAX) }
        : { ...found, expected: null, instead: null, reason: 'at other places' };
    const group = this.#groups.getOrInsertComputed(keyOf(type, finding), () => ({
      type,
      ...finding,
      count: 0,
      examples: [] as Example[],
    }));
    this.counts[finding.verdict] += 1;
    group.count += 1;
    if (group.examples.length < EXAMPLES_MAX) group.examples.push(example);
  }
}

function keyOf(type: string, { version, verdict, expected, instead, reason }: ReplayFinding): string {
  const place = (expected ?? instead) === null ? [reason?.slice(0, 200)] : [expected?.name, instead?.name];
  return JSON.stringify([type, version, verdict, place.map((each) => foldedName(each ?? ''))]);
}
