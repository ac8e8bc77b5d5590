/** No link, anchor or path in a document leads nowhere. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { documents, root, textOf } from '../../support/docs.ts';

/** Hundreds of links lead to some pages, so each text is searched for headings only once. */
const anchorsByPath = new Map<string, Set<string>>();

test.each(documents)('%s has no broken link or path', (path) => {
  expect(deadIn(path, textOf(path))).toEqual([]);
});

test('each alert links to what to do about it', () => {
  const { groups } = parse(textOf('infra/prometheus/alerts.yml'));
  const links = groups.flatMap(({ rules }) => rules.map(({ annotations }) => `[](${annotations.runbook})`));
  expect(deadIn('README.md', links.join(' '))).toEqual([]);
});

describe('the link checker', () => {
  test.each([
    ['a link', '[x](gone.md)', 'gone.md'],
    ['a picture', '<img src="gone.png">', 'gone.png'],
    ['an anchor', '[x](docs/README.md#gone)', 'docs/README.md#gone'],
    ['an anchor of its own', '## Here\n[x](#gone)', '#gone'],
    ['a path', 'see `src/gone.ts`', 'src/gone.ts'],
    ['a path with a star', 'see `infra/gone/*.conf`', 'infra/gone/*.conf'],
  ])('%s', (_, text, dead) => {
    expect(deadIn('README.md', text)).toEqual([dead]);
  });

  test('accepts a document whose links all exist', () => {
    const text = '## A `b` c, d\n[x](#a-b-c-d) [y](docs/README.md#start) `src/ports.ts` `test/`';
    expect(deadIn('README.md', text)).toEqual([]);
  });
});

function deadIn(path: string, text: string): string[] {
  const links = [...text.matchAll(/\]\(([^)\s]+)[^)]*\)|(?:src|srcset)="([^"]+)"/g)].map(
    ([, link, picture]) => link ?? picture ?? '',
  );
  // The changelog describes earlier releases, whose files may have moved since.
  const current = path === 'CHANGELOG.md' ? '' : text;
  const paths = [
    ...current.matchAll(/`((?:src|actors|test|infra|docs|examples|bench)\/[A-Za-z0-9_./*-]*)`/g),
  ].map(([, each]) => each ?? '');
  const ownAnchors = anchorsIn(text);
  return [
    ...links.filter((link) => !/^[a-z]+:/.test(link) && !isThere(path, ownAnchors, link)),
    ...paths.filter((each) => !existsSync(join(root, each.replace(/[^/]*\*.*$/, '')))),
  ];
}

function isThere(path: string, ownAnchors: Set<string>, link: string): boolean {
  const [file = '', anchor] = link.split('#');
  const target = file === '' ? path : join(dirname(path), file);
  if (!existsSync(join(root, target))) return false;
  if (anchor === undefined) return true;
  if (file === '') return ownAnchors.has(anchor);
  if (!anchorsByPath.has(target)) anchorsByPath.set(target, anchorsIn(textOf(target)));
  return anchorsByPath.get(target).has(anchor);
}

/** As GitHub makes them from headings. */
function anchorsIn(text: string): Set<string> {
  const prose = text.replaceAll(/^```[\s\S]*?^```$/gm, '');
  return new Set(
    [...prose.matchAll(/^#+ (.*)$/gm)].map(([, heading = '']) =>
      heading
        .toLowerCase()
        .replaceAll(/[^\p{L}\p{N}_ -]/gu, '')
        .replaceAll(' ', '-'),
    ),
  );
}
