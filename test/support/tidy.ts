/**
 * The rules of this repository that neither the compiler nor the linter holds, as pure functions from files to
 * problems. test/tidy.test.ts runs them on the repository, and on planted violations.
 *
 * Imports are found with regular expressions, not with a compiler: the formatter's layout makes that safe here.
 */
import { posix } from 'node:path';
import { entryPoints, importTable, oldFormatReaders, packageHomes } from './import-rules.ts';

/** Path from the repository's root (`src/ports.ts`) → text. */
export type Files = ReadonlyMap<string, string>;
/** Gives one message per violation; each names the file and what to do. */
export type Rule = (files: Files) => string[];

/** What users and the command start from; everything in src and actors is reached from here. */
const validators = [
  'src/index.ts',
  'src/simulation/index.ts',
  'src/machines/index.ts',
  'src/ai/index.ts',
  'src/browser/index.ts',
  'src/eslint/index.ts',
  'src/cli/main.ts',
  'src/console/main.tsx',
];
/** Packages that take longer to load than the whole command. */
const heavy = ['npm:typebox', 'npm:nats', 'npm:xstate', 'npm:fastify', 'npm:pino', 'npm:msgpackr'];
const constructorLinesMax = 60;

const isCore = within('actors/', 'src/domain/', 'src/lib/');
const isSource = within('actors/', 'src/');
const isTest = within('test/');

export const rules = {
  'imports go one way': (files) =>
    importsOf(files).flatMap(({ from, to, isTypeOnly }) => {
      const row = longestPrefix(from, Object.keys(importTable));
      if (row === undefined)
        return [`${from}: no row of importTable (test/support/import-rules.ts) fits it. Add one.`];
      if (row.endsWith('/') && to.startsWith(row)) return [];
      const allowed = importTable[row] ?? [];
      if (to.startsWith('src/lib/') && row !== 'examples/') return [];
      const wanted = isTypeOnly ? [to, to.replace(/^(npm:)?/, 'type:')] : [to];
      if (wanted.some((name) => allowed.some((prefix) => isUnder(name, prefix)))) return [];
      return [
        `${from}: imports ${to}, but ${row} may import only ${allowed.join(', ') || 'nothing'}. ` +
          'Move the code to the level that may, or pass what it needs in as an argument or a port.',
      ];
    }),

  'a closed folder is used through its entry points': (files) =>
    importsOf(files).flatMap(({ from, to }) => {
      const folder = longestPrefix(to, Object.keys(entryPoints));
      if (folder === undefined || from.startsWith(folder) || !isSource(from)) return [];
      const entries = entryPoints[folder] ?? [];
      if (entries.some((entry) => to.startsWith(folder + entry))) return [];
      return [`${from}: imports ${to}, which is private to ${folder}. Use one of ${entries.join(', ')}.`];
    }),

  'only readers of stored data know the old formats': (files) =>
    importsOf(files).flatMap(({ from, to }) => {
      if (to !== 'src/migrations/old-formats.ts' || !isSource(from)) return [];
      if (from.startsWith('src/migrations/') || oldFormatReaders.includes(from)) return [];
      return [`${from}: imports ${to}, but no leader or agent works in an old format. Remove the gate.`];
    }),

  'a package has one home': (files) =>
    importsOf(files).flatMap(({ from, to }) => {
      const homes = packageHomes[to.replace(/^npm:/, '')];
      if (!to.startsWith('npm:') || homes === undefined || !isSource(from)) return [];
      if (homes.some((home) => from.startsWith(home))) return [];
      return [`${from}: imports ${to}, which only ${homes.join(', ')} may. Call what that folder offers.`];
    }),

  'no cycles': (files) => {
    const graph = graphOf(files);
    return cyclesOf(graph).map(
      (cycle) =>
        `${cycle[0] ?? ''}: imports itself by way of ${cycle.join(' → ')}. Move what both need to a file below them.`,
    );
  },

  'the core knows no clock and no chance': (files) =>
    matches(files, isCore, /\b(?:Date|performance|setTimeout|setInterval|setImmediate|Math\.random)\b/g).map(
      ({ path, line, found }) =>
        `${path}:${line}: ${found} in the core. Take \`now\` or the random draw as an argument; ports bring them in.`,
    ),

  'only the edge reads the environment': (files) =>
    matches(
      files,
      (path) => isSource(path) && !/^src\/(cli\/|sdk\/options\/encryption-keys\.ts$)/.test(path),
      /\bprocess\.env\b/g,
    ).map(
      ({ path, line }) =>
        `${path}:${line}: reads process.env. Take the value as an option; src/cli reads the environment.`,
    ),

  'the command has one writer': (files) =>
    matches(
      files,
      (path) => path.startsWith('src/cli/') && path !== 'src/cli/output/terminal.ts',
      /\bstd(?:out|err)\.write\(|\bconsole\.\w+\(/g,
    ).map(
      ({ path, line }) =>
        `${path}:${line}: writes to the terminal without escaping. Print with src/cli/output/terminal.ts.`,
    ),

  'types are not switched off': (files) =>
    [
      ...matches(files, isSource, /(?::|\bas|<|,|\||=)\s*any\b(?!\s*[(:])/g),
      ...matches(
        files,
        isSource,
        /@ts-(?:ignore|nocheck|expect-error)\b|(?:es|ox)lint-disable(?!.* -- \S)/g,
        'raw',
      ),
    ].map(
      ({ path, line, found }) =>
        `${path}:${line}: "${found}". Say the type, or take unknown and narrow it ` +
        '(an oxlint-disable needs its reason: `-- because`).',
    ),

  'exports have names': (files) =>
    matches(files, isSource, /^export (?:type )?\*/gm).map(
      ({ path, line }) =>
        `${path}:${line}: exports everything. Export by name: the door says what goes through it.`,
    ),

  'what was thrown is logged as err': (files) =>
    matches(
      files,
      isSource,
      /\blog\??\.(?:debug|info|warn|error)\(\s*\{(?:[^{}()]*,)?\s*error\s*[,:}]/gi,
    ).map(
      ({ path, line }) =>
        `${path}:${line}: logs an \`error\`, of which a program's own pino writes {}. Call it \`err\`; a text is a \`reason\`.`,
    ),

  'constructors stay short': (files) =>
    // In the formatter's layout the body ends at the first brace that stands as far left as the constructor.
    matches(files, isSource, /^( +)constructor\((?!.*\}$)[\s\S]*?^\1\}$/gm)
      .map(({ path, line, found }) => ({ path, line, lines: lineCount(found) }))
      .filter(({ lines }) => lines > constructorLinesMax)
      .map(
        ({ path, line, lines }) =>
          `${path}:${line}: a constructor of ${lines} lines, more than ${constructorLinesMax}. ` +
          'Let a part of it have what it needs by itself, or a method make it.',
      ),

  'files are named by a noun': (files) =>
    [...files.keys()]
      .filter(
        (path) =>
          !/^[a-z0-9]+(-[a-z0-9]+)*(\.(test|suite|config|bench))?\.tsx?$/.test(posix.basename(path)) ||
          isVague(path),
      )
      .map(
        (path) =>
          `${path}: name it by what it owns: a noun in kebab-case, and not utils, helpers or the like.`,
      ),

  'an exported type has one meaning': (files) => {
    const homes = new Map<string, string>();
    return matches(files, isSource, /(?<=^export (?:type|interface|class) )\w+/gm).flatMap(
      ({ path, found }) => {
        // The page is a program of its own: its `Task` is a task as HTTP shows it.
        const name = path.startsWith('src/console/') ? `console ${found}` : found;
        const home = homes.get(name) ?? path;
        homes.set(name, home);
        if (home === path) return [];
        return [`${path}: exports ${found}, as ${home} does. Use that one, or give this one another name.`];
      },
    );
  },

  'nothing is dead': (files) => {
    const missing = validators.filter((validator) => !files.has(validator));
    if (missing.length > 0)
      return missing.map((validator) => `${validator}: missing; package.json names it. Add it.`);
    const reached = reachableFrom(validators, graphOf(files));
    return [...files.keys()]
      .filter((path) => isSource(path) && !reached.has(path))
      .map((path) => `${path}: reached from none of ${validators.join(', ')}. Use it or delete it.`);
  },

  'the command starts light': (files) => {
    const used = importsOf(files).filter(({ isTypeOnly, isDynamic }) => !isTypeOnly && !isDynamic);
    const reached = reachableFrom(['src/cli/main.ts'], graphOf(files, used));
    return used
      .filter(({ from, to }) => reached.has(from) && heavy.includes(to))
      .map(
        ({ from, to }) =>
          `${from}: imports ${to}, which costs each \`conclave --help\` time. Import it where it is used: \`await import(…)\`.`,
      );
  },

  'no test is switched off': (files) =>
    matches(files, isTest, /\b(?:describe|it|test)\.(?:only|skip|todo)\b|\b[xf](?:it|describe)\(/g).map(
      ({ path, line, found }) => `${path}:${line}: ${found} leaves tests out. Run it, or delete it.`,
    ),

  'no test fails by chance': (files) =>
    matches(files, isTest, /\b(?:Math\.random|randomInt)\(/g).map(
      ({ path, line }) =>
        `${path}:${line}: draws a number without a seed. Derive it from SEED (test/support/seed.ts).`,
    ),

  'no test fails because the machine is slow': (files) =>
    matches(
      files,
      isTest,
      // The end of a test or hook with a time limit, a limit for a whole file, and a wait of seconds.
      /\bvi\.setConfig\(|^(?:\}, | {2})[\d_]+(?:,\n)?\);|\bwaitFor\((?:[^;]|;(?!\n))*?, (?:\{ timeout: )?\d[\d_]{3,}/gm,
    ).map(
      ({ path, line }) =>
        `${path}:${line}: has a time limit of its own. Leave it to vitest.config.ts, or wait PATIENCE_MS.`,
    ),
} satisfies Record<string, Rule>;

export type RuleName = keyof typeof rules;

interface Import {
  readonly from: string;
  /** A path from the root, or `npm:package`, or `node:builtin`. */
  readonly to: string;
  readonly isTypeOnly: boolean;
  /** When it is come to, not at the start. */
  readonly isDynamic: boolean;
}

const importPattern =
  /(?:^|\n)\s*(?:import|export)(?<type>\s+type)?\b[^;'"]*?\bfrom\s*['"](?<from>[^'"]+)['"]|(?:^|\n)import\s*['"](?<bare>[^'"]+)['"]|\bimport\(\s*['"](?<dynamic>[^'"]+)['"]/g;

export function importsOf(files: Files): Import[] {
  return [...files].flatMap(([from, text]) => {
    const code = codeOnly(text);
    // A keyword that is blank in `code` stands inside a string: a fixture, not an import.
    const isCode = (match: RegExpExecArray): boolean =>
      code[match.index + match[0].search(/import|export/)] !== ' ';
    return [...withoutComments(text).matchAll(importPattern)].filter(isCode).map(({ groups = {} }) => ({
      from,
      to: resolved(from, groups['from'] ?? groups['bare'] ?? groups['dynamic'] ?? ''),
      isTypeOnly: groups['type'] !== undefined,
      isDynamic: groups['dynamic'] !== undefined,
    }));
  });
}

function resolved(from: string, specifier: string): string {
  if (specifier.startsWith('.')) return posix.join(posix.dirname(from), specifier);
  if (specifier.startsWith('node:')) return specifier;
  const parts = specifier.split('/');
  return `npm:${parts.slice(0, specifier.startsWith('@') ? 2 : 1).join('/')}`;
}

type Graph = ReadonlyMap<string, readonly string[]>;

/** Between our own files only. */
function graphOf(files: Files, imports = importsOf(files)): Graph {
  const graph = new Map<string, string[]>([...files.keys()].map((path) => [path, []]));
  for (const { from, to } of imports) if (files.has(to)) graph.get(from)?.push(to);
  return graph;
}

/** One cycle per strongly tangled place, found by walking depth first. */
function cyclesOf(graph: Graph): string[][] {
  const done = new Set<string>();
  const cycles: string[][] = [];
  const walk = (path: string, trail: readonly string[]): void => {
    const seenAt = trail.indexOf(path);
    if (seenAt >= 0) {
      cycles.push([...trail.slice(seenAt), path]);
      return;
    }
    if (done.has(path)) return;
    for (const next of graph.get(path) ?? []) walk(next, [...trail, path]);
    done.add(path);
  };
  for (const path of graph.keys()) walk(path, []);
  return cycles;
}

function reachableFrom(roots: readonly string[], graph: Graph): Set<string> {
  const reached = new Set<string>();
  const waiting = [...roots];
  for (let path = waiting.pop(); path !== undefined; path = waiting.pop()) {
    if (reached.has(path)) continue;
    reached.add(path);
    waiting.push(...(graph.get(path) ?? []));
  }
  return reached;
}

interface Match {
  readonly path: string;
  readonly line: number;
  readonly found: string;
}

/** Looks at code only, unless `raw` asks for comments and strings too. */
function matches(files: Files, where: (path: string) => boolean, pattern: RegExp, raw?: 'raw'): Match[] {
  return [...files]
    .filter(([path]) => where(path))
    .flatMap(([path, text]) => {
      const searched = raw === undefined ? codeOnly(text) : text;
      return [...searched.matchAll(pattern)].map((match) => ({
        path,
        line: lineCount(searched.slice(0, match.index)),
        found: match[0].trim(),
      }));
    });
}

const commentOrString =
  /\/\*[\s\S]*?\*\/|\/\/[^\n]*|'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\[\s\S]|[^`\\])*`/g;

function withoutComments(text: string): string {
  return text.replace(commentOrString, (part) => (part.startsWith('/') ? blank(part) : part));
}

/** Comments and strings become blanks of the same shape, so that line numbers stay right. */
function codeOnly(text: string): string {
  return text.replace(commentOrString, blank);
}

function blank(part: string): string {
  return part.replace(/[^\n]/g, ' ');
}

function lineCount(text: string): number {
  return text.split('\n').length;
}

function within(...prefixes: readonly string[]): (path: string) => boolean {
  return (path) => prefixes.some((prefix) => path.startsWith(prefix));
}

function isUnder(name: string, prefix: string): boolean {
  return /[/:]$/.test(prefix) ? name.startsWith(prefix) : name === prefix;
}

function longestPrefix(path: string, prefixes: readonly string[]): string | undefined {
  return prefixes.filter((prefix) => isUnder(path, prefix)).sort((a, b) => b.length - a.length)[0];
}

function isVague(path: string): boolean {
  return /(^|[-/])(utils?|helpers?|managers?|common|misc|stuff)[-.]/.test(path);
}
