/** What a page makes of a chat's output. */
import { expect } from 'vitest';
import type { ValuePiece } from '../../../src/index.ts';
import { ai } from './scripted-model.ts';

export const question = (id: string, ...parts: object[]) => ({ type: 'question', id, parts });

/** The chunks so far, without those that a restart has withdrawn. */
export async function chunksOf(task) {
  let kept: ValuePiece[] = [];
  for await (const piece of task.output({ follow: false })) {
    if (piece.kind === 'value') kept.push(piece);
    if (piece.kind === 'restart')
      kept = kept.filter(({ attempt, number }) => attempt < piece.attempt || number <= piece.kept);
  }
  return kept.map(({ value }) => value);
}

/** The parts that the SDK builds from the chunks of one answer, after its own check of each. */
export async function partsOf(chunks: object[]) {
  for (const chunk of chunks)
    expect(await ai.uiMessageChunkSchema().validate(chunk)).toMatchObject({ success: true });
  const stream = ReadableStream.from(chunks);
  let last;
  for await (const message of ai.readUIMessageStream({ stream, terminateOnError: true })) last = message;
  return last.parts.filter(({ type }) => type !== 'step-start');
}
