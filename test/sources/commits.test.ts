/** The leader's own check of a source's commit, which a delayed copy of a report must not pass. */
import { expect, test } from 'vitest';
import { refusalOfAdvance } from '../../src/domain/sources/commits.ts';
import { sourceSite } from './support/source-site.ts';

test('a commit must continue the position', async () => {
  const site = await sourceSite();
  site.publish([1, 2]);
  await site.reader();
  await site.reaches(2);
  const next = { after: 2, position: 4, stream: 'DEVICES', created: site.source().created, refusedInRow: 0 };
  const codeOf = (source, task = site.task()) =>
    refusalOfAdvance(site, task, { source, sends: [{}] })?.problem.code;
  expect(codeOf(next)).toBeUndefined();
  for (const wrong of [
    { after: 1 },
    { after: 3 },
    { after: null },
    { position: 2 },
    { stream: 'OTHER' },
    { created: 'later' },
  ])
    expect(codeOf({ ...next, ...wrong })).toBe('CONFLICT');
  expect(codeOf(next, { spec: { ...site.task().spec, id: 'another' } })).toBe('CONFLICT');
  expect(codeOf(undefined)).toBe('INVALID');
});
