/** `make site` runs this in a copy of its folder, with the Markdown files in `pages`. */
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { defineConfig } from '@rspress/core';
import type { Root } from 'mdast';

interface Group {
  readonly text: string;
  readonly items: { readonly text: string; readonly link: string }[];
}

const pages = join(import.meta.dirname, 'pages');
const textOf = (path: string): string => readFileSync(join(pages, path), 'utf8');

/** The sections of the manual's table of contents, with each page under its own title. */
function sidebar(): Group[] {
  const seen = new Set<string>();
  const sections = textOf('docs/README.md')
    .split(/^(?:## |For (?=\w+:$))/m)
    .slice(1);
  const groups = sections.map((section): Group => {
    const heading = section.slice(0, section.indexOf('\n'));
    const paths = (section.match(/(?<=\]\()[^)#]+\.md(?=\))/g) ?? []).map((link) => posix.join('docs', link));
    const items = paths
      .filter((path) => !seen.has(path) && seen.add(path))
      .map((path) => ({
        text: /^# (.*)/.exec(textOf(path))?.[1]?.replaceAll('`', '') ?? path,
        link: `/${path}`,
      }));
    return { text: heading.endsWith(':') ? `For ${heading.slice(0, -1)}` : heading, items };
  });
  return groups.filter(({ items }) => items.length > 0);
}

/** Leaves the text of each diagram to `diagrams.tsx`, instead of highlighting it as code. */
function markDiagrams({ children }: Root): void {
  for (const [index, node] of children.entries())
    if (node.type === 'code' && node.lang === 'mermaid')
      children[index] = {
        type: 'paragraph',
        children: [],
        data: { hName: 'div', hProperties: { 'data-diagram': node.value } },
      };
}

export default defineConfig({
  root: pages,
  title: 'Conclave',
  llms: false,
  globalUIComponents: [join(import.meta.dirname, 'diagrams.tsx')],
  markdown: { remarkPlugins: [() => markDiagrams], shiki: { langAlias: { conf: 'ini' }, langs: ['ini'] } },
  search: { codeBlocks: true },
  themeConfig: {
    nav: [{ text: 'All pages', link: '/docs/README' }],
    sidebar: { '/': sidebar() },
  },
});
