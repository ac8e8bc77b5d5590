/**
 * A call without a record runs the SDK's loop again over its saved steps: one that is in progress, or that release 0.4.0 ended. A
 * deployment may have changed its tools and its stop condition since. This keeps the saved rounds as they were.
 */
import { asSchema, jsonSchema, NoSuchToolError, type FlexibleSchema } from 'ai';
import { firstCharacters } from '../lib/cut-text.ts';
import { getOrMake } from '../lib/get-or-make.ts';
import type { Generation } from './generation.ts';
import { Numbering } from './history/call-names.ts';
import { valueAt, type AiTool, type SdkObject, type Part, type Tools } from './sdk.ts';

const TOOL_NAME_LENGTH_MAX = 64;
const STAND_IN = 'Conclave: a removed tool whose saved results are replayed';

/** A tool's name as part of a step's name. */
export function shortName(toolName: string): string {
  return firstCharacters(toolName, TOOL_NAME_LENGTH_MAX);
}

/** The model is not told of such a tool. */
export function isStandIn({ description }: SdkObject): boolean {
  return description === STAND_IN;
}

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
    const standIn = { description: STAND_IN, execute: () => Promise.reject(missing()) };
    return [
      toolName,
      { ...(tool ?? standIn), inputSchema: jsonSchema(() => schema.jsonSchema as object, { validate }) },
    ];
  });
  return { ...call.tools, ...Object.fromEntries(lenient) };
}

/** For each tool, the rounds in which all of its calls have a result. */
function roundsWithResults({ name, work }: Generation): Map<string, Set<number>> {
  const rounds = new Map<string, Set<number>>();
  for (let round = 1; work.hasRecord(`${name}/${round}`); round += 1) {
    const names = new Numbering();
    const isComplete = new Map<string, boolean>();
    for (const { type, toolName = '' } of savedParts(work, `${name}/${round}`)) {
      if (type !== 'tool-call') continue;
      const result = work.resultOf(names.next(`${name}/${round}/${shortName(toolName)}`));
      isComplete.set(toolName, result !== undefined && isComplete.get(toolName) !== false);
    }
    for (const [toolName, is] of isComplete)
      if (is) getOrMake(rounds, toolName, () => new Set<number>()).add(round);
  }
  return rounds;
}

function savedParts(work: Generation['work'], round: string): readonly Part[] {
  const answer = valueAt(work.resultOf(round), ['value']);
  const parts = valueAt(answer, ['parts']) ?? valueAt(answer, ['content']);
  return Array.isArray(parts) ? (parts as readonly Part[]) : [];
}

/** Whether the loop ended after the current round in an earlier attempt. Null if the records do not say. */
export function endedHere(generation: Generation): boolean | null {
  if (generation.hasNextRound) return false;
  if (generation.hasEnded) return true;
  if (!isOfRelease4(generation) || generation.call['prepareStep'] !== undefined) return null;
  // That release saved no end. But if the round has led straight to a `receive`, which only `prepareStep` could have begun inside the
  // loop, the handler was waiting for its next question.
  const { attempt, scopes, names } = generation.work.journal;
  for (const [name, { kind, journal }] of attempt.saved)
    if (kind === 'receive' && journal?.after === scopes.handler.delivered && names.usesOf(name) === 0)
      return true;
  return null;
}

/**
 * For a chat's answer that has no steps: the name of a call that began in its place, and that the replay has not made. In an open turn,
 * only a call that has asked for a tool counts, since repeating any other costs no more than a crash.
 */
export function formerName({ rounds, hasNextRound, chat, work }: Generation): string | undefined {
  if (rounds > 0 || hasNextRound || chat === undefined) return undefined;
  const { attempt, scopes, names } = work.journal;
  for (const [name, { journal }] of attempt.saved) {
    const call = /^(.+)\/1(\/permit)?$/s.exec(name)?.[1];
    if (call === undefined || journal?.after !== scopes.handler.delivered || names.usesOf(name) > 0) continue;
    if (chat.wasAnswered || savedParts(work, `${call}/1`).some(({ type }) => type === 'tool-call'))
      return call;
  }
  return undefined;
}

/** Release 0.4.0 saved an answer without its duration. */
export function isOfRelease4({ work, round }: Generation): boolean {
  const answer = work.resultOf(round);
  return answer !== undefined && valueAt(answer, ['ms']) === undefined;
}
