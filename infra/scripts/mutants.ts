/**
 * Applies each mutant of test/mutants/ to a copy of the repository and runs its tests there, which must fail. Exits with 1
 * if a mutant survives or no longer fits its file.
 *
 * Words select the mutants whose description or file contains all of them, and `--since COMMIT` those whose file has changed.
 * `--check` runs no tests: it only verifies that each mutant still fits its file and names existing tests.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { mutants } from '../../test/mutants/all.ts';
import type { Mutant, Tests } from '../../test/mutants/mutant.ts';
import { reliability } from '../../test/mutants/rules.ts';
import { namesIn } from '../../test/support/test-names.ts';
import { Copy, isForPytest, patternOf, root, type Outcome } from './mutation.ts';

/** Copies in which tests run at the same time. */
const COPIES = 2;
/** The run without a mutant has the tests of all mutants. */
const UNCHANGED_MS = 2_400_000;

interface Fate {
  readonly kind: 'noticed' | 'SURVIVED' | 'UNPROVEN' | 'DOES NOT FIT' | 'DOES NOT RUN';
  /** The first test that failed. */
  readonly by: string;
}

const { values, positionals: words } = parseArgs({
  options: { check: { type: 'boolean', default: false }, since: { type: 'string' } },
  allowPositionals: true,
});
const copies: Copy[] = [];
try {
  process.exitCode = await main();
} finally {
  for (const copy of copies) copy.close();
}

async function main(): Promise<number> {
  const changed = values.since === undefined ? null : filesChangedSince(values.since);
  const wanted = mutants.filter(
    ({ breaks, file }) =>
      changed?.includes(file) !== false && words.every((word) => `${breaks} ${file}`.includes(word)),
  );
  if (wanted.length === 0) {
    console.log(`No mutant matches: ${process.argv.slice(2).join(' ')}`);
    return 1;
  }
  const fitting = wanted.filter((mutant) => {
    const problems = problemsOf(mutant);
    for (const problem of problems) console.log(`DOES NOT FIT ${mutant.breaks} → ${problem}`);
    return problems.length === 0;
  });
  console.log(`${fitting.length} of ${wanted.length} mutants fit their files and tests`);
  if (fitting.length < wanted.length) return 1;
  return values.check ? 0 : runAll(wanted);
}

function filesChangedSince(commit: string): string[] {
  return execFileSync('git', ['diff', '--name-only', commit, '--'], { cwd: root, encoding: 'utf8' }).split(
    '\n',
  );
}

function problemsOf({ file, find, replace, tests }: Mutant): string[] {
  const missing = [file, ...tests.files].filter((path) => !existsSync(join(root, path)));
  if (missing.length > 0) return missing.map((path) => `${path} does not exist`);
  const matches = readFileSync(join(root, file), 'utf8').split(find).length - 1;
  // A mutant may name one row of a table of tests, whose title has placeholders. A title that is only a placeholder
  // would match any name.
  const titles = tests.files
    .flatMap(namesIn)
    .filter((title) => !/^(%\w|\$\w+)$/.test(title))
    .map((title) => new RegExp(`^${patternOf(title).replaceAll(/\\\$\w+/g, '.*')}$`));
  return [
    ...(matches === 1 ? [] : [`${file} contains ${JSON.stringify(find)} ${matches} times, expected once`]),
    ...(replace === find ? ['it changes nothing'] : []),
    ...tests.names
      .filter((name) => !titles.some((title) => title.test(name)))
      .map((name) => `no test is named "${name}"`),
  ];
}

async function runAll(wanted: readonly Mutant[]): Promise<number> {
  while (copies.length < COPIES) copies.push(new Copy());
  // A test that fails without the mutant proves nothing.
  const unchanged = await inCopies(groupsOf(wanted), (copy, { files, names }) =>
    copy.test({ files, names, withinMs: UNCHANGED_MS }),
  );
  const broken = unchanged.filter(({ isGreen }) => !isGreen);
  const unreliable = broken.flatMap(({ failed, trouble }) => trouble ?? failed);
  for (const each of unreliable) console.log(`fails without any mutant: ${each}`);
  if (broken.some(({ trouble }) => trouble !== null)) return 1;
  const fates = await inCopies(wanted, async (copy, mutant) => {
    const found = await run(copy, mutant);
    const fate: Fate = unreliable.includes(found.by) ? { ...found, kind: 'UNPROVEN' } : found;
    console.log(`${fate.kind.padEnd(12)} ${mutant.breaks} → ${fate.by}`);
    if (fate.kind === 'SURVIVED')
      for (const rule of mutant.rules ?? []) console.log(`  unguarded: ${reliability[rule - 1]}`);
    return fate;
  });
  const noticed = fates.filter(({ kind }) => kind === 'noticed').length;
  console.log(`${noticed} of ${wanted.length} mutants noticed`);
  return noticed < wanted.length || broken.length > 0 ? 1 : 0;
}

/** Entries without test names run whole files; all named tests of one runner share one run. */
function groupsOf(wanted: readonly Mutant[]): Tests[] {
  const groups = Map.groupBy(
    wanted,
    ({ tests }) => `${tests.names.length === 0} ${isForPytest(tests.files)}`,
  );
  return [...groups.values()].map((group) => ({
    files: [...new Set(group.flatMap(({ tests }) => tests.files))],
    names: [...new Set(group.flatMap(({ tests }) => tests.names))],
  }));
}

/** Each copy runs one item at a time. The results are in the order of the items. */
async function inCopies<T, R>(items: readonly T[], work: (copy: Copy, item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  const queue = [...items.entries()];
  await Promise.all(
    copies.map(async (copy) => {
      for (let next = queue.shift(); next !== undefined; next = queue.shift())
        results[next[0]] = await work(copy, next[1]);
    }),
  );
  return results;
}

async function run(copy: Copy, mutant: Mutant): Promise<Fate> {
  const outcome = await copy.changed(mutant, () =>
    copy.test({ ...mutant.tests, isFirstFailureEnough: true }),
  );
  return outcome === null ? { kind: 'DOES NOT FIT', by: mutant.file } : fateOf(outcome);
}

/** A file that fails to load does not detect the mutant; a run that times out does. */
function fateOf({ isGreen, failed, trouble, hasTimedOut }: Outcome): Fate {
  if (isGreen) return { kind: 'SURVIVED', by: 'nothing' };
  const [first] = failed;
  if (first !== undefined) return { kind: 'noticed', by: first };
  return { kind: hasTimedOut ? 'noticed' : 'DOES NOT RUN', by: trouble ?? 'the test run itself' };
}
