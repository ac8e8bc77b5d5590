/** A handover is the last entry of its term, whatever is requested meanwhile: ledger rule 10 in docs/internals/design.md. */
import { expect, test } from 'vitest';
import { defaultCharts } from '../../../src/runtime/node.ts';
import { Stage } from '../behaviours/stage.ts';

test('nothing is appended in a term after its handover, despite concurrent requests', async () => {
  const stage = new Stage(defaultCharts, 1);
  stage.join({ a: { priority: 2 }, b: { priority: 1 } });
  await stage.led('a');
  await stage.run(3_000);
  const leader = stage.fleet.nodes.get('a')?.elector?.leader;
  const ledger = stage.world.ledger(stage.fleet.name);
  const { last } = ledger;
  leader?.resign('leave');
  // Stored, and its acknowledgement is on the way.
  stage.world.runUntil(() => ledger.last > last, { withinMs: 1_000 });
  expect(leader?.phase).toBe('resigning');
  leader?.verify();
  await stage.until('b leads', () => stage.ledger.term === 2 && stage.ledger.leader?.id === 'b');
  await stage.run(3_000);
  stage.checker.conclude();
  expect(stage.checker.problems).toEqual([]);
  expect(stage.fleet.leader()?.id).toBe('b');
});
