/** Reads the documents, for the tests that hold them to the code. */
import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';
import { compileFunction } from 'node:vm';

export const root = join(import.meta.dirname, '..', '..');

export function textOf(path: string): string {
  return readFileSync(join(root, path), 'utf8');
}

const isRule = (line: string | undefined): boolean =>
  /^\|[-| ]+\|$/.test(line ?? '') && line?.includes('-') === true;

/** Every row of every table, cells trimmed, without headings. A bar that is escaped belongs to its cell. */
export function tableRows(text: string): string[][] {
  const lines = text.split('\n');
  return lines
    .filter((line, i) => line.startsWith('|') && !isRule(line) && !isRule(lines[i + 1]))
    .map((line) =>
      line
        .replace(/^\||\|$/g, '')
        .split(/(?<!\\)\|/)
        .map((cell) => cell.trim()),
    );
}

/** The list items that define a term in bold code, with any note in parentheses before the colon. */
export function definitions(text: string): { term: string; note: string | null; text: string }[] {
  const items = text.replaceAll(/\n +/g, ' ').matchAll(/^- \*\*`([^`]+)`\*\*(?: \((.*?)\))?: (.*)$/gm);
  return [...items].map(([, term = '', note = null, words = '']) => ({
    term,
    note,
    text: words.replaceAll('\\', ''),
  }));
}

/** The word of a cell that is code; null when it is something else. */
export function codeIn(cell: string | undefined): string | null {
  return /^`([^`]+)`$/.exec(cell ?? '')?.[1] ?? null;
}

/** Heading → the fenced blocks of a language below it. */
export function blocksByHeading(text: string, language: string): Map<string, string[]> {
  const found = new Map<string, string[]>();
  for (const part of text.split(/^#+ /m).slice(1)) {
    const heading = part.slice(0, part.indexOf('\n')).trim();
    const fences = part.matchAll(new RegExp('^```' + language + '\\n([\\s\\S]*?)^```$', 'gm'));
    found.set(
      heading,
      [...fences].map((fence) => fence[1] ?? ''),
    );
  }
  return found;
}

/**
 * Returns a function that runs the first JavaScript block below a heading of the page. `scope` has what the block imports or takes for
 * granted. It resolves with the value of the expression `result` after the last line.
 */
export function recipesOf(path: string): (heading: string, scope: object, result?: string) => unknown {
  const blocks = blocksByHeading(textOf(path), 'js');
  return (heading, scope, result = 'null') => {
    const code = blocks.get(heading)?.[0]?.replaceAll(/^import .*$/gm, '');
    if (code === undefined) throw new Error(`${path} has no JavaScript below "${heading}"`);
    const body = `return (async () => { ${code}; return ${result}; })()`;
    return Reflect.apply(compileFunction(body, Object.keys(scope)), null, Object.values(scope)) as unknown;
  };
}

/** Paths of all documents for people, from the root. */
export const documents: readonly string[] = [
  'README.md',
  'ARCHITECTURE.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'SECURITY.md',
  ...readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => `docs/${name.split(sep).join('/')}`),
];

/** A generated page as `make check` wants it: its code is formatted like source files, and then its prose is wrapped. */
export async function laidOut(page: string): Promise<string> {
  const { format } = await import('oxfmt');
  // The formatter's API does not apply overrides.
  const { overrides, ...options } = JSON.parse(textOf('.oxfmtrc.json')) as {
    overrides: { files: string[]; options: object }[];
  };
  const ofPages = overrides.find(({ files }) => files.includes('*.md'))?.options;
  const { code } = await format('page.md', page, options);
  return (await format('page.md', code, { ...options, ...ofPages })).code;
}
