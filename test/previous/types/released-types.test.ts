/** Every export of the previous release still exists, and the objects and results of its programs still fit. */
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { expect, test } from 'vitest';
import { root } from '../../support/docs.ts';
import { oldDeclarations, PREVIOUS_RELEASE } from '../../support/old-release.ts';
import { exceptions, privateTypes } from './exceptions.ts';
import { breaksIn } from './exports.ts';

/** The file of declarations for each entry point of the package in this folder. */
function declarationsIn(folder: string): Record<string, string> {
  const { name, exports } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  const files = Object.keys(exports).flatMap((entry) => {
    const file = exports[entry].types ?? exports[entry].default?.types;
    return file === undefined ? [] : [[posix.join(name, entry), join(folder, file)]];
  });
  return Object.fromEntries(files);
}

test(`the types of ${PREVIOUS_RELEASE} fit those of the working tree`, async ({ skip }) => {
  const released = declarationsIn((await oldDeclarations(PREVIOUS_RELEASE)) ?? skip());
  const current = declarationsIn(root);
  expect(Object.keys(current)).toEqual(expect.arrayContaining(Object.keys(released)));

  const entries = Object.entries(released).map(([name, was]) => ({ name, was, now: current[name]! }));
  const breaks = breaksIn(entries, privateTypes);
  const allowed = Object.keys(exceptions);
  expect({
    breaks: breaks.filter((line) => !allowed.some((start) => line.startsWith(start))),
    staleExceptions: allowed.filter((start) => !breaks.some((line) => line.startsWith(start))),
  }).toEqual({ breaks: [], staleExceptions: [] });
});
