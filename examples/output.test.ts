/** A handler that streams a model's answer, and a reader that shows it once although the first attempt fails. */
import type { Handler, ValuePiece } from 'conclave';
import { simulateFleet } from 'conclave/testing';
import { expect, test } from 'vitest';

test('a streamed answer is not duplicated by a retry', async () => {
  const { joinFleet, sleep } = simulateFleet({ seed: 1 });
  let calls = 0;
  const model = {
    async *stream(_prompt: unknown): AsyncGenerator<string> {
      calls += 1;
      for (const token of ['Hello', ', ', 'world']) {
        await sleep(100);
        yield token;
        if (calls === 1) throw new Error('the connection was reset');
      }
    },
  };
  let screen = '';

  const answer: Handler = async ({ payload }, { write, log }) => {
    log('asking the model', { payload });
    let text = '';
    for await (const token of model.stream(payload)) {
      write(token);
      text += token;
    }
    return text;
  };
  const { fleet } = await joinFleet({ id: 'ada', tasks: { answer } });

  const task = await fleet.submit({ type: 'answer', payload: 'Greet the world' });
  let shown: ValuePiece[] = [];
  for await (const piece of task.output()) {
    if (piece.kind === 'value') shown.push(piece);
    if (piece.kind === 'restart') {
      const { attempt, kept } = piece;
      shown = shown.filter((old) => (old.attempt === attempt ? old.number <= kept : old.attempt < attempt));
    }
    screen = shown.map(({ value }) => value).join('');
  }

  expect([calls, screen, await task.result()]).toEqual([2, 'Hello, world', 'Hello, world']);
});
