/** An agent that waits for a leader: how often it retries, and how soon it joins once there is one. */
import { expect, test } from 'vitest';
import { defaultCharts } from '../../../src/runtime/node.ts';
import { Stage } from '../behaviours/stage.ts';

test("an agent's join requests back off, and it joins soon after a leader appears", async () => {
  let asked = 0;
  const stage = new Stage(defaultCharts, 1, {
    world: {
      trace: (line) => {
        if (line.includes('publish conclave.default.agent.join.a ')) asked += 1;
      },
    },
  });
  stage.join({ a: { electable: false } });
  await stage.run(60_000);
  expect(asked).toBeGreaterThan(30);
  expect(asked).toBeLessThan(80);
  stage.join({ b: {} });
  await stage.led('b');
  await stage.stand({ a: 'alive' }, 2_200);
  stage.over();
});
