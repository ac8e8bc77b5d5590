/** When a leader answers a long poll for outcomes. */
import { expect, it } from 'vitest';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import type { Incoming } from '../../../src/ports.ts';
import { LongPolls } from '../../../src/runtime/leader/waits/long-polls.ts';
import { OutcomeWaits } from '../../../src/runtime/leader/waits/outcome-waits.ts';
import { SimulatedWorld } from '../../../src/simulation/index.ts';
import { Harness } from '../support/harness.ts';

function scene() {
  const world = new SimulatedWorld({ seed: 1 });
  const fleet = new Harness();
  fleet.join('a', { slots: 2 });
  const [one, two] = [fleet.running('a'), fleet.running('a')];
  /** Who was answered, then the tasks. */
  const answers: string[][] = [];
  const answer = ({ subject }: Incoming, value: unknown): void => {
    answers.push([subject, ...(value as { outcomes: { id: string }[] }).outcomes.map(({ id }) => id)]);
  };
  const { clock } = world.host('leader').ports('default');
  const outcomes = new OutcomeWaits(fleet.state, () => undefined);
  const waits = new LongPolls({
    awaited: { delivered: () => undefined },
    clock,
    outcomes,
    requestQueue: { answer, limitFor: () => ({ answerBytesMax: Infinity }) },
  });
  const ask = (subject: string, ids: TaskId[], waitMs = 1_000): void => {
    waits.forOutcomes(
      { subject, data: new Uint8Array(0), headers: {}, replyTo: null, respond: () => true },
      ids,
      waitMs,
    );
  };
  const end = (id: TaskId): void => {
    fleet.completed(id);
    outcomes.observe(fleet.events().at(-1)!, fleet.at);
  };
  return { world, waits, one, two, answers, ask, end };
}

it('tasks that end in quick succession share one reply, sent when the last ends', async () => {
  const { world, one, two, answers, ask, end } = scene();
  ask('both', [one, two]);
  ask('first', [one]);
  end(one);
  expect(answers).toEqual([['first', one]]);
  await world.advance(5);
  end(two);
  expect(answers.at(-1)).toEqual(['both', one, two]);
  await world.advance(2_000);
  expect(answers).toHaveLength(2);
});

it("a long task delays a short task's outcome only briefly, and other waits continue", async () => {
  const { world, one, two, answers, ask, end } = scene();
  ask('both', [one, two]);
  ask('second', [two]);
  ask('hasty', [two], 1);
  end(one);
  await world.advance(25);
  end(two);
  expect(answers).toEqual([['hasty'], ['both', one], ['second', two]]);
});

it('a leader sends the outcomes that it has when its term ends', () => {
  const { waits, one, two, answers, ask, end } = scene();
  ask('both', [one, two]);
  ask('second', [two]);
  end(one);
  waits.stop();
  expect(answers).toEqual([['both', one]]);
});
