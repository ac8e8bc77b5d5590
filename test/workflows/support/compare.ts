/** Finds what a task did on Conclave that its program cannot do as plain async code. */
import { isDeepStrictEqual } from 'node:util';
import { mayBeRefused, type Feature } from './features.ts';
import { ImpossibleEnd, reference } from './reference.ts';
import type { Finish, Run } from './run.ts';

/** Ends that are closer than this may come in either order: a running attempt learns of a message within half a second. */
const CERTAIN_MS = 2_000;
/** The reference does not know how long these take, or when they begin. */
const UNTIMED: readonly Feature[] = ['inner', 'helpers', 'continue', 'cancel'];

/** Adds to the differences that were noted while the task ran. */
export async function compare(run: Run, hasFaults: boolean): Promise<void> {
  const { program, status, effects, refusals } = run;
  const hasOutcome = status !== 'open' && status !== 'refused';
  const isCancelledAtOnce = status === 'cancelled' && !run.hasStartedCleanup;
  const finish = hasOutcome && !isCancelledAtOnce ? run.finishes.get(run.lastAttempt) : undefined;
  checkDecisions(run, finish);
  if (refusals.length > 0 && !mayBeRefused(program.features, run.mode))
    run.differ('needless refusal', refusals[0]!);
  if (!hasFaults && refusals.length === 0) checkRepeats(run);
  if (status === 'open') run.differ('no end', 'the task is still open');
  if (status === 'cancelled' && program.cancelAt === null)
    run.differ('wrong outcome', 'nobody cancelled the task');
  if (finish === undefined) {
    if (hasOutcome && (status !== 'cancelled' || effects.length > 0))
      run.differ('wrong outcome', `the task is ${status}, but its handler has not ended`);
    return;
  }
  const progress = finish.saves.get('progress') ?? 0;
  if (run.progress !== progress && status !== 'cancelled')
    run.differ('save lost', `the progress is ${run.progress} instead of ${progress}`);
  try {
    await checkWithReference(run, finish);
  } catch (error) {
    if (!(error instanceof ImpossibleEnd)) throw error;
    run.differ('impossible end', error.message);
  }
  if (!hasFaults && program.sharesState && !program.features.some((each) => UNTIMED.includes(each)))
    await checkOrder(run, finish);
}

/** All effects of all attempts, and the outcome, must rest on the same facts. This also holds for a task that is refused. */
function checkDecisions(run: Run, finish: Finish | undefined): void {
  const decided = new Map<string, { value: string; text: string }>();
  const outcome = finish === undefined ? [] : [{ text: 'the outcome', facts: finish.facts, isStored: true }];
  for (const { text, facts, isStored } of [...run.effects, ...outcome])
    for (const [name, value] of facts) {
      const earlier = decided.get(name);
      if (earlier !== undefined && earlier.value !== value) {
        run.differ(
          'decision changed',
          `${earlier.text} followed ${name}${earlier.value}, but ${text} followed ${name}${value}`,
        );
        return;
      }
      // Only the next step's record shows who won a deadline. A crash before that record leaves nothing to follow.
      if (earlier === undefined && (isStored || !name.startsWith('deadline')))
        decided.set(name, { value, text });
    }
}

/** Without faults, only a failure that was not stored may run again: in the next try of its outer step, or after a plain timer. */
function checkRepeats(run: Run): void {
  const hasTimers = run.program.features.some((each) => each === 'timers' || each === 'timeouts');
  const texts = run.effects
    .filter(({ fails, isInner }) => !(fails && (isInner || hasTimers)))
    .map(({ text }) => text);
  const repeated = texts.find((text, i) => texts.indexOf(text) !== i);
  if (repeated !== undefined) run.differ('effect repeated', repeated);
}

async function checkWithReference(
  run: Run,
  { ends, allEnds, isChanged, outcome: returned }: Finish,
): Promise<void> {
  const plain = await reference(run.program, isChanged, run.hasStartedCleanup ? allEnds : ends);
  const outcome = run.status === 'cancelled' ? returned : run.outcome;
  if (!isDeepStrictEqual([outcome, ends], [plain.outcome, plain.ends]))
    run.differ(
      'wrong outcome',
      `${JSON.stringify(outcome)} after ${ends.length} ends, instead of ${JSON.stringify(plain.outcome)} after ${plain.ends.length}`,
    );
  const effects = run.effects.filter(({ isInner }) => !isInner).map(({ text }) => text);
  const missing = [...plain.effects].filter((each) => !effects.includes(each));
  if (missing.length > 0) run.differ('effect missing', missing.join(', '));
  // Otherwise an earlier attempt may have run removed code, or got further in a losing branch. `checkDecisions` covers those effects.
  if (!run.program.sharesState) return;
  const extra = effects.filter((each) => !plain.effects.has(each) && !plain.possibleEffects.has(each));
  if (extra.length > 0) run.differ('impossible effect', extra.join(', '));
}

async function checkOrder(run: Run, { ends }: Finish): Promise<void> {
  const timed = await reference(run.program, false);
  const orderOf = (all: readonly string[]) => all.filter((end) => !end.endsWith('AbortError')).join(' ');
  if (timed.closestMs > CERTAIN_MS && orderOf(ends) !== orderOf(timed.ends))
    run.differ('wrong order', `plain code gives ${orderOf(timed.ends)}`);
}
