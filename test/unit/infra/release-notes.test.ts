/** A release takes its notes from the changelog. */
import { expect, test } from 'vitest';
import { notesOf } from '../../../infra/release-notes.ts';

test('the notes of a release are its part of the changelog; a tag without one fails', () => {
  const changelog =
    '# Changelog\n\n## [Unreleased]\n\n- soon\n\n## [0.2.0] - 2027-01-10\n\n### Added\n\n- this\n\n## [0.1.0]\n\n- that\n';
  expect(notesOf('v0.2.0', { changelog, version: '0.2.0' })).toBe('### Added\n\n- this');
  expect(notesOf('v0.1.0', { changelog, version: '0.1.0' })).toBe('- that');
  expect(() => notesOf('v0.3.0', { changelog, version: '0.3.0' })).toThrow(
    'CHANGELOG.md says nothing of 0.3.0',
  );
  expect(() => notesOf('v0.3.0', { changelog, version: '0.2.0' })).toThrow('is not v0.2.0');
});
