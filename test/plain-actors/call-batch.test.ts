/** A batch that is stored early, while a slow method runs, loses no call and repeats no entry of the history. */
import { expect, test } from 'vitest';
import { CallBatch } from '../../src/plain-actors/call-batch.ts';

const state = { version: 1, snapshot: {}, timers: [] };
const callOf = (number) => ({
  ended: { number },
  state,
  answer: { number, value: 0 },
  stateBytes: 1,
  answerBytes: 1,
});

test.each([
  ['is stored', 'resolve', { read: [2], moves: 1, isActor: undefined }],
  ['is refused', 'reject', { read: [1, 2], moves: 3, isActor: true }],
  ['is still unanswered', null, { read: [1, 2], moves: 1, isActor: true }],
])('the next write after an early one that %s', async (_, end, expected) => {
  const batch = new CallBatch(state, [{ kind: 'start', type: 'created', at: 0 }], 1_000, null);
  batch.add(callOf(1));
  const leader = {};
  const storing = batch.storeEarly(
    () => new Promise((resolve, reject) => Object.assign(leader, { resolve, reject })),
  );
  if (end !== null) {
    leader[end]();
    await storing;
  }
  batch.add(callOf(2));
  const { read, moves, isActor, answers } = batch.take();
  expect({ read, moves: moves.length, isActor }).toEqual(expected);
  expect(answers.map(({ number }) => number)).toEqual(read);
});
