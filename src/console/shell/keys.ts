/** The global keyboard shortcuts, and the help list of all shortcuts. */
import { listenForKeys, type Keys } from '../state/keys.ts';
import { go, at, type View } from '../state/route.ts';
import { opened } from './dialogs.ts';

const letters: Readonly<Record<string, View>> = {
  o: 'overview',
  t: 'tasks',
  c: 'actors',
  m: 'machines',
  f: 'failures',
  s: 'schedules',
  p: 'fleet',
  a: 'agents',
  e: 'elections',
  v: 'votes',
  l: 'limits',
  h: 'events',
};

/** In groups, as `?` shows them. */
export const keysShown: readonly (readonly [string, readonly (readonly [string, string])[]])[] = [
  [
    'Anywhere',
    [
      ['/', 'find a name, a task, an agent or a time'],
      ['?', 'show these shortcuts'],
      ...Object.entries(letters).map(([letter, view]) => [`g ${letter}`, view] as const),
    ],
  ],
  [
    'In a list',
    [
      ['j k', 'next or previous row'],
      ['x', 'select; Shift-click selects a range'],
      ['Enter', 'open'],
      ['Esc', 'close'],
    ],
  ],
  [
    'In a statechart',
    [
      ['+ - 0', 'zoom in, zoom out, fit'],
      ['← → ↑ ↓', 'pan'],
    ],
  ],
  [
    'In the past',
    [
      ['← →', 'previous or next entry; with Shift, notable event'],
      ['Home', 'oldest retained entry'],
      ['End Esc', 'back to now'],
    ],
  ],
];

export function listenForShellKeys(): void {
  const views = Object.entries(letters).map(([letter, view]) => [
    `g ${letter}`,
    () => go({ view, id: null, filter: {} }),
  ]);
  listenForKeys({
    ...(Object.fromEntries(views) as Keys),
    '/': () => (opened.value = 'find'),
    '?': () => (opened.value = 'keys'),
    Escape: () => at.value !== null && go({ at: null }),
  });
}
