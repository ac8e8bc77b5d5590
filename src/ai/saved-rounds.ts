/**
 * A call without a record runs the SDK's loop again over its saved steps: one that is in progress, or that release 0.4.0 ended. A
 * deployment may have changed its tools and its stop condition since. This keeps the saved rounds as they were.
 */
import { asSchema, jsonSchema, NoSuchToolError, type FlexibleSchema } from 'ai';
import { ConclaveError } from '../domain/base/errors.ts';
import type { LibraryJournal } from '../sdk/steps/library.ts';
import type { Generation } from './generation.ts';
import { baseOf, nameConflict } from './history/call-names.ts';
import { calledToolsOf, savedRounds, savedToolCalls, shortName } from './history/saved-answer.ts';
import { turnCallsOf } from './history/turn-calls.ts';
import { valueAt, type AiTool, type SdkObject, type Tools } from './sdk.ts';

/** For each call with saved steps that an attempt has made, the names of the tools that it has now. */
const replayedCalls = new WeakMap<LibraryJournal, Map<string, readonly string[]>>();

/** The call's tools, changed so that the SDK accepts each tool call that has a saved result, whatever became of its tool or schema. */
export function toolsForSavedRounds(generation: Generation): Tools | undefined {
  const { call, work } = generation;
  const saved = roundsWithResults(generation);
  if (saved.size === 0) return call.tools;
  const mayRepair = (call['repairToolCall'] ?? call['experimental_repairToolCall']) !== undefined;
  const lenient = Array.from(saved, ([toolName, rounds]): [string, AiTool] => {
    const tool = call.tools?.[toolName];
    const schema = asSchema(tool?.['inputSchema'] as FlexibleSchema | undefined);
    const missing = (): Error => new NoSuchToolError({ toolName });
    const validate: typeof schema.validate = async (value) => {
      const accepted = { success: true, value } as const;
      const checked =
        tool === undefined
          ? ({ success: false, error: missing() } as const)
          : ((await schema.validate?.(value)) ?? accepted);
      const wasRepaired =
        isOfRelease4(generation) ||
        work.noted(`${generation.round}/${shortName(toolName)}/repair`) !== undefined;
      return checked.success || !rounds.has(generation.rounds) || (mayRepair && wasRepaired)
        ? checked
        : accepted;
    };
    const standIn = { execute: () => Promise.reject(missing()) };
    return [
      toolName,
      { ...(tool ?? standIn), inputSchema: jsonSchema(() => schema.jsonSchema as object, { validate }) },
    ];
  });
  return { ...call.tools, ...Object.fromEntries(lenient) };
}

/** For each tool, the rounds in which all of its calls have a result. */
function roundsWithResults({ name, work }: Pick<Generation, 'name' | 'work'>): Map<string, Set<number>> {
  const rounds = new Map<string, Set<number>>();
  for (const [index, round] of savedRounds(work, name).entries()) {
    const isComplete = new Map<string, boolean>();
    for (const { step, toolName } of savedToolCalls(work, round))
      isComplete.set(toolName, work.resultOf(step) !== undefined && isComplete.get(toolName) !== false);
    for (const [toolName, is] of isComplete)
      if (is) rounds.getOrInsertComputed(toolName, () => new Set<number>()).add(index + 1);
  }
  return rounds;
}

/**
 * The `activeTools` of the next round, given those that the application wants now. A saved round keeps the tools that it had called, and a
 * new one gets no stand-in for a removed tool.
 */
export function activeToolsFor({ name, rounds, work, call }: Generation, wanted: unknown): string[] {
  const round = `${name}/${rounds + 1}`;
  const begun = savedToolCalls(work, round)
    .filter(({ step }) => [step, `${step} shown`, `${step}/approval`].some((each) => work.hasRecord(each)))
    .map(({ toolName }) => toolName);
  const current = Object.keys(call.tools ?? {}).filter(
    (each) => !Array.isArray(wanted) || wanted.includes(each),
  );
  return [...new Set([...current, ...begun, ...(calledToolsOf(work, round).offered ?? [])])];
}

/** Whether the loop ended after the current round in an earlier attempt. Null if the records do not say. */
export function endedHere(generation: Generation): boolean | null {
  if (generation.hasNextRound) return false;
  if (generation.hasEnded) return true;
  if (!isOfRelease4(generation) || generation.call['prepareStep'] !== undefined) return null;
  // That release saved no end. But if the round has led straight to a `receive`, which only `prepareStep` could have begun inside the
  // loop, the handler was waiting for its next question.
  const { journal } = generation.work;
  const replay = journal.replay();
  if (replay === null) return null;
  const { position } = replay;
  const isNextQuestion = (name: string): boolean => {
    const saved = journal.recordOf(name);
    // Steps in a row at the start of a task have no order, and nothing ran beside them.
    return saved?.kind === 'receive' && (position === 0 || saved.journal?.after === position);
  };
  return replay.recordedNext().some(isNextQuestion) ? true : null;
}

/**
 * Call before each model call, with the tools that it offers. If the earlier run did other work in its place, the model call may repeat or
 * extend a call that is history. That work may also belong to another branch, so this only raises a doubt: nothing new runs until the handler
 * has begun the work, and the attempt fails if it does not.
 */
export function checkNewRound(generation: Generation, offered: readonly SdkObject[]): void {
  const { name, rounds, work } = generation;
  const { journal } = work;
  const replay = journal.replay();
  if (replay === null || work.scope !== null || generation.hasNextRound) return;
  if (generation.hasEnded && generation.chat?.roleOfCall() === 'lateAnswer') return;
  // The usual case, which needs no search: the replay has begun all recorded work, so a new call takes the place of none.
  if (rounds === 0 && replay.isCaughtUp) return;
  if (rounds > 0 && (!isOfRelease4(generation) || generation.hasEnded)) return;
  // The earlier run made this model call too, and was cut off.
  if (replay.wasRunning(`${name}/${rounds + 1}`)) return;
  for (const next of [...replay.recordedNext(), ...otherAnswers(generation)]) {
    const error =
      rounds === 0
        ? (refusalOfRename(generation, next, offered) ?? refusalOfShift(generation, offered))
        : refusalOfRound(name, next);
    if (error === null) continue;
    // The call of an ended turn begins no step that the doubt could hold, and would be saved as failed.
    if (generation.hasEnded) void journal.fail(error);
    else replay.require(next, error);
  }
}

/** The first steps of the open turn's answers that the replay has yet to begin. Removed work before them must not hide a rename. */
function otherAnswers({ chat, name, rounds, hasEnded, work }: Generation): string[] {
  if (chat === undefined || hasEnded || rounds > 0) return [];
  const turns = turnCallsOf(work.journal);
  return turns.recorded
    .filter((each) => each !== name && turns.placeOf(each)?.isAnswer === true)
    .map((each) => `${each}/1`)
    .filter((step) => !work.journal.hasBegun(step));
}

/** A renamed call looks like an added one. It is refused if it would answer an ended turn again, or could repeat a tool. */
function refusalOfRename(
  generation: Generation,
  next: string,
  offered: readonly SdkObject[],
): ConclaveError | null {
  const { name, chat, work } = generation;
  const former = /^(.+)\/1(\/permit)?$/s.exec(next)?.[1];
  if (former === undefined) return null;
  const turns = turnCallsOf(work.journal);
  const place = turns.placeOf(former);
  // The replay has left that call out of an earlier turn.
  if (chat !== undefined && place !== undefined && place.turn < turns.turn) return null;
  const calls = savedRounds(work, former).flatMap((round) => savedToolCalls(work, round));
  const called = new Set<unknown>(calls.map(({ toolName }) => toolName));
  if (chat !== undefined && place?.isAnswer !== false && (chat.wasAnswered || called.size > 0))
    return nameConflict(`the call ${former} has answered this question, and is now named ${name}`);
  const repeated = offered.find((tool) => called.has(tool['name']));
  if (repeated === undefined) return null;
  return new ConclaveError(
    'CONFLICT',
    `the call ${name} stands in the place of ${former}, and could repeat its tool ${String(repeated['name'])}; ` +
      'rename or add this call only for new tasks, as with startVersion, and retry the task',
  );
}

/** Call when a call begins, unless an agent's `prepareCall` may replace its tools. */
export function noteTools({ name, call, work, hasNextRound }: Generation): void {
  if (!hasNextRound) return;
  const calls = replayedCalls.getOrInsertComputed(work.journal, () => new Map<string, readonly string[]>());
  calls.set(name, Object.keys(call.tools ?? {}));
}

/** A call that is added without a name of its own takes the number of the next one, and with it the results of tools that it lacks. */
function refusalOfShift({ name, work }: Generation, offered: readonly SdkObject[]): ConclaveError | null {
  for (const [earlier, tools] of replayedCalls.get(work.journal) ?? []) {
    if (baseOf(earlier) !== baseOf(name)) continue;
    for (const tool of roundsWithResults({ name: earlier, work }).keys())
      if (!tools.includes(tool) && offered.some((each) => each['name'] === tool))
        return nameConflict(
          `another call has taken the name ${earlier}, so ${name} could repeat its tool ${tool}`,
        );
  }
  return null;
}

function refusalOfRound(call: string, next: string): ConclaveError | null {
  if (next.startsWith(`${call}/`)) return null;
  return new ConclaveError(
    'CONFLICT',
    `the call ${call} had ended before ${next}, and would now get another round; ` +
      'keep the earlier stopWhen for tasks that have begun, as with startVersion, and retry the task',
  );
}

/** Release 0.4.0 saved an answer without its duration. */
export function isOfRelease4({ work, round }: Generation): boolean {
  const answer = work.resultOf(round);
  return answer !== undefined && valueAt(answer, ['ms']) === undefined;
}
