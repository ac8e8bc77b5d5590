/** Which kinds of events there are, and how listeners choose them. */
import { expect, it } from 'vitest';
import { eventKinds, eventPatternOf, fitsKind } from '../../../src/wire/views/event-kinds.ts';
import { codeIn, tableRows, textOf } from '../../support/docs.ts';

it('docs/reference/wire.md lists every kind, and no other', () => {
  const rows = tableRows(textOf('docs/reference/wire.md')).map(([kinds = '']) =>
    kinds.split(', ').map(codeIn),
  );
  const listed = rows
    .flat()
    .filter((kind) =>
      /^(leader|agent|broker|recovery|task|work|limit|schedule|source|proposal|ballot)\.\w+$/.test(
        kind ?? '',
      ),
    );
  expect(listed.sort()).toEqual([...eventKinds].sort());
});

it.each([
  ['task.completed.>', 'task.completed', false],
  ['task', 'task.completed', false],
  ['*', 'agent.died', false],
  ['*.*', 'agent.died', true],
])('%s and %s: %s', (pattern, kind, expected) => {
  expect(fitsKind(pattern, kind)).toBe(expected);
});

it.each([
  ['task.compleeted', 'kind task.compleeted is unknown; did you mean task.completed?'],
  ['tasks.*', 'kind tasks.* is unknown; did you mean task.*?'],
  ['weather.changed', 'kind weather.changed is unknown'],
  ['a b', 'kind must be like task.completed, task.> or >'],
])('%s is refused: %s', (pattern, message) => {
  expect(() => eventPatternOf(pattern)).toThrow(expect.objectContaining({ code: 'INVALID', message }));
});
