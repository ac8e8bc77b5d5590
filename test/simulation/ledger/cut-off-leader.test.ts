/** A leader that cannot append, and has nothing to append: ledger rule 8 in docs/internals/design.md. */
import { expect, test } from 'vitest';
import { defaultCharts } from '../../../src/runtime/node.ts';
import { Stage } from '../behaviours/stage.ts';

test('a cut-off leader soon reports that it is not leading, and steps down by the append deadline', async () => {
  const stage = new Stage(defaultCharts, 1);
  stage.join({ a: { handlers: {} } });
  await stage.led('a');
  await stage.run(3_000);
  const leads = (): boolean => stage.node('a').elector?.isLeading === true;
  const sits = (): boolean => stage.node('a').elector?.leader !== null;
  const { last } = stage.world.ledger(stage.fleet.name);
  stage.world.host('a').cut();
  await stage.until('it says that it does not lead', () => !leads(), 6_000);
  expect(sits()).toBe(true);
  await stage.until('it leads no more', () => !sits(), 6_000);
  expect(stage.world.ledger(stage.fleet.name).last).toBe(last);
  stage.world.host('a').heal();
  await stage.led('a');
  stage.over();
});
