/** Daemons recover within a minute of each fault, never have two owners, and cause no entry in a stable fleet. */
import { test } from 'vitest';
import { liveFor } from '../support/daemon-month.ts';

test('every daemon has one owner through two days of crashes and deployments', () => liveFor(2, 1));
