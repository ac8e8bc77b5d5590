/** Replays that are about to diverge leave slots for other work. */
import { expect, test } from 'vitest';
import { defineTask, defineWorkflow } from '../../src/index.ts';
import { deployedFleet } from '../simulation/support/deployed-fleet.ts';
import { MINUTE } from '../simulation/support/workflow-stage.ts';

test.each([1, 8])(
  'with %i slots, other types get half of them, and the replays all when nothing else waits',
  async (slots) => {
    const { fleet, deploy, pass, sleep } = await deployedFleet();
    const build = (name) => [
      defineWorkflow('renewal').handle((_, context) =>
        context.step(name, () => 1).then(() => context.sleep('period', MINUTE)),
      ),
      defineTask('mail').handle(() => sleep(3_000)),
    ];
    const submit = (type, length) => fleet.submitMany(Array.from({ length }, () => ({ type })));
    const count = async (filter) => (await fleet.tasks(filter)).total;
    const old = await deploy('old', build('load'));
    await submit('renewal', 20 * slots);
    await pass(5_000);
    await old.leave();
    await pass(MINUTE);
    await deploy('new', build('load customer'), { slots });
    await pass(4_500);
    expect((await fleet.agent('new')).running).toBe(slots);
    await submit('mail', 10 * slots);
    // The second round of 3 s ends, and four more follow.
    await pass(15_000);
    expect(await count({ type: 'mail', status: 'completed' })).toBe(2 * slots);
    expect(await count({ diverged: true })).toBe(4 * slots);
  },
);
