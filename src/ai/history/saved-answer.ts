/** Reads the saved answer of a model call without the SDK. */
import { firstCharacters } from '../../lib/cut-text.ts';
import { valueAt, type Part } from '../sdk.ts';
import { Numbering } from './call-names.ts';
import type { CallWork } from './call-work.ts';

const TOOL_NAME_LENGTH_MAX = 64;

/** What is saved beside an answer about the tools that it calls. Release 0.4.0 saved neither list. */
export interface CalledTools {
  /** Those that the model was offered. */
  readonly offered?: readonly string[];
  /** Those of them that had no rule for approvals, and so could begin at once. */
  readonly ungated?: readonly string[];
}

export interface SavedToolCall {
  readonly step: string;
  readonly toolName: string;
  readonly toolCallId: string;
}

/** A tool's name as part of a step's name. */
export function shortName(toolName: string): string {
  return firstCharacters(toolName, TOOL_NAME_LENGTH_MAX);
}

/** The names of a call's model calls that have a record. */
export function savedRounds(work: CallWork, call: string): string[] {
  const rounds: string[] = [];
  while (work.hasRecord(`${call}/${rounds.length + 1}`)) rounds.push(`${call}/${rounds.length + 1}`);
  return rounds;
}

export function savedParts(work: CallWork, round: string): readonly Part[] {
  const answer = valueAt(work.resultOf(round), ['value']);
  const parts = valueAt(answer, ['parts']) ?? valueAt(answer, ['content']);
  return Array.isArray(parts) ? (parts as readonly Part[]) : [];
}

export function savedToolCalls(work: CallWork, round: string): SavedToolCall[] {
  const names = new Numbering();
  return savedParts(work, round).flatMap(({ type, toolName = '', toolCallId = '' }) =>
    type === 'tool-call' ? { step: names.next(`${round}/${shortName(toolName)}`), toolName, toolCallId } : [],
  );
}

export function calledToolsOf(work: CallWork, round: string): CalledTools {
  return work.resultOf(round) ?? {};
}
