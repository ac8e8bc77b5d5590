/** Runs the fleet behaviours in the simulation. Together they exercise every chart. */
import { describe, test } from 'vitest';
import { defaultCharts } from '../../../src/runtime/node.ts';
import { topics } from '../behaviours/all.ts';
import { SEED } from '../../support/seed.ts';

describe.each(Object.entries(topics))('%s', (_, behaviours) => {
  test.each(Object.entries(behaviours))('%s', async (_name, behaviour) => {
    await behaviour(defaultCharts, SEED);
  });
});
