/** The tests of the previous release that fail against the working tree, and why that breaks no program. Empty this at each release. */
import type { TestException } from './verdict.ts';

export const exceptions: readonly TestException[] = [];
