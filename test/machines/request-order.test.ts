/** Although requests are batched, one is not overtaken by what its client does next. */
import { expect, test } from 'vitest';
import { running, typeOf } from './support/in-fleet.ts';

test.each(['cancel', 'close'])('a request is stored before a %s in the same turn', async (next) => {
  const { instance, fleet, id, ada, pass } = await running(typeOf('thing', {}));
  await fleet.pause('type:thing');
  const answer = instance.request({ type: 'last' }).catch(() => null);
  await (next === 'cancel' ? fleet.cancel(id) : fleet.close());
  await pass(1_000);
  await answer;
  expect((await ada.fleet.workflow(id)).messages).toHaveLength(1);
});
