/** The questions about one run on the morning after, when the runs that wait or have ended are in the value stream. */
import { afterAll, beforeAll, describe } from 'vitest';
import { until } from '../support/until.ts';
import { hasNoBrowser, withVisitor } from './console-session.ts';
import { coldTasksAt, ORDERS, playNight, type Night } from './one-run-night.ts';
import { askAboutOneRun } from './one-run-questions.ts';

describe.skipIf(hasNoBrowser)('one run that is cold', () => {
  const visitor = withVisitor(['--agents', '1'], { coldAfterMs: 1, warmBytes: 1 });
  let night: Night;
  beforeAll(async () => {
    night = await playNight(visitor.fleet().servers);
    await until(async () => (await coldTasksAt(visitor.fleet().http)) >= ORDERS);
  });
  afterAll(() => night.close());

  askAboutOneRun(visitor, () => night);
});
