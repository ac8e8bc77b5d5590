/** The class of an error decides how often work is tried. */
import { expect, test } from 'vitest';
import { defineWorkflow } from '../../src/index.ts';
import { MINUTE, outage } from './outage.ts';

const failure = (fields = {}) => Object.assign(new Error('failed'), fields);
const refused = () => failure({ code: 'ECONNREFUSED' });
const work = defineWorkflow('work');
const flow = (body) => work.handle((_, context) => body(context));

test("a step's record has the class of its last try, and the worst class of all", async () => {
  const errors = [refused(), failure({ status: 504 })];
  const { fleet, pass } = await outage(() => [
    flow(({ step }) => step('a', () => Promise.reject(errors.shift() ?? refused()))),
  ]);
  const { id } = await fleet.submit(work);
  await pass(10 * MINUTE);
  const { saved } = await fleet.workflow(id, { value: 'a' });
  expect(saved[0].value).toMatchObject({ class: 'notReached', worst: 'outcomeUnknown' });
});
