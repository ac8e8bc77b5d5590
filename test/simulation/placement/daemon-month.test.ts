/** The long form of the days in `daemon-days.test.ts`. */
import { test } from 'vitest';
import { liveFor } from '../support/daemon-month.ts';
import { PATIENCE_MS } from '../../support/until.ts';

test(
  'every daemon has one owner through a month of crashes and deployments',
  () => liveFor(30, 2),
  15 * PATIENCE_MS,
);
