/** Runs before every test file, because fast-check draws a fresh seed for each property unless it has a default. */
import * as fc from 'fast-check';
import { SEED } from './seed.ts';

fc.configureGlobal({ seed: SEED });
