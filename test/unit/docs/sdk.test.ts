/**
 * The SDK's reference and hovers match what the entry points export. `make docs` regenerates the pages; add what they lack to
 * `infra/sdk-reference/contents.ts`. These tests share a file because the compiler takes seconds to load the sources.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { describe, expect, test } from 'vitest';
import {
  checker,
  entryPoints,
  exportOf,
  moduleOf,
  shortened,
} from '../../../infra/sdk-reference/declarations.ts';
import { problemsIn } from '../../../infra/sdk-reference/examples.ts';
import { anchorOf } from '../../../infra/sdk-reference/links.ts';
import { sdkIndex, sdkPages } from '../../../infra/sdk-reference/pages.ts';
import { settingNotes } from '../../../src/domain/settings/setting-notes.ts';
import { blocksByHeading, laidOut, root, textOf } from '../../support/docs.ts';

const folder = join(root, 'docs', 'reference', 'sdk');
const pages = sdkPages();
const testing = 'conclave/testing';

/** The types that a program fills in or calls. */
const mainTypes =
  /(Options|Filter|Spec|Input|Definition|Selection|Recipient|Context|Functions|Handle|Info)$|^(Fleet|Agent|TaskType|RunningTask|Conversation|Remote(Actor|Task|Snapshot))$/;
const sdkPage = oneLine([textOf('docs/reference/sdk.md'), ...pages.values()].join('\n'));
const testingPage = oneLine(textOf('docs/guides/testing.md'));

test.each([...pages.keys()])('%s matches the declarations', async (file) => {
  await expect(await laidOut(pages.get(file))).toMatchFileSnapshot(join(folder, file));
});

test('the index lists the pages, and no other page is left', async () => {
  const index = textOf('docs/reference/sdk.md').replace(/^- \[Clients].*(\n.+)*/m, sdkIndex);
  await expect(await laidOut(index)).toMatchFileSnapshot(`${folder}.md`);
  expect(readdirSync(folder).filter((file) => !pages.has(file))).toEqual([]);
});

test('each call of a client or agent has an example', () => {
  const calls = [...pages.values()].flatMap(
    (page) =>
      page.match(
        /(?<=^### )(joinFleet|connectFleet|define(Task|Workflow|Source)|(type|fleet|task|agent)\.\w+)$/gm,
      ) ?? [],
  );
  const examples = textOf('examples/sdk.test.ts');
  expect(calls).toContain('fleet.submit');
  expect(calls.filter((call) => !examples.includes(`test('${call}',`))).toEqual([]);
});

describe('the examples in doc comments', () => {
  const examples = new Map([...pages.values()].flatMap((page) => [...blocksByHeading(page, 'ts')]));
  const main =
    /^((connect|lazy|join|simulate)Fleet|durable|remoteActor|(define|declare)[A-Z]\w+|fleet\.(submit|named|actor|send|task|tasks|cancel|retry|schedule|propose|status)|context\.(step|sleep|call|receive|accept|ask))$/;

  test('cover the main functions', () => {
    const found = [...examples].filter(([heading]) => main.test(heading));
    expect(found.length).toBeGreaterThan(20);
    expect(found.filter(([, blocks]) => blocks.length === 0)).toEqual([]);
  });

  // One call, because each starts the compiler. The wrong example shows that the names have their types.
  test('compile, unlike a wrong one', () => {
    const wrong =
      'await fleet.submit(scan, { path: "/etc" }).then(({ result }) => result()).then(({ lost }) => lost);';
    expect(problemsIn([...[...examples.values()].flat(), wrong])).toEqual([
      expect.stringMatching(/^lost: Property 'lost' does not exist/),
    ]);
  }, 120_000);
});

test('each type that a method of the client resolves with is linked to its fields', () => {
  const unlinked = pages
    .get('client.md')
    .matchAll(/^`(?:fleet|task)\..*Promise<(?!NonNullable<|Result>)[A-Z].*/gm);
  expect([...unlinked].map(([line]) => line)).toEqual([]);
});

test.each([...pages.keys()])('no two headings of %s share an anchor', (file) => {
  const anchors = [...pages.get(file).matchAll(/^#+ (.*)$/gm)].map(([, heading]) => anchorOf(heading));
  expect(anchors.filter((anchor, index) => anchors.indexOf(anchor) !== index)).toEqual([]);
});

test.each([
  ['a later overload', 'client.md', '`fleet.submit(`[`task`](#a-task-to-submit)`)'],
  ['the parts of a rest parameter', 'client.md', 'payload,` [`options?`](#options-of-submittoeach)'],
  ['the signature that overrides another', 'tasks.md', '`context.sleep(name, time,`'],
  ['a link to another page', 'tasks.md', '[`proposal`](client.md#a-proposal)'],
  ['the type of an option', 'tasks.md', "**`replay?`** (`'strict' | 'lenient'`)"],
  ['a view within a view', 'views.md', '**`attempts`** ([`AttemptView`](#attemptview)`[]`)'],
  ['the options of a type without a section', 'types.md', '**`brokenAgents?`**: '],
])('the reference has %s', (_, file, text) => {
  expect(oneLine(pages.get(file))).toContain(text);
});

describe("an editor's hover", () => {
  const hoverOf = (symbol) => oneLine(ts.displayPartsToString(symbol.getDocumentationComment(checker)));
  const fieldOf = (type, name) =>
    checker.getDeclaredTypeOfSymbol(exportOf('conclave', type)).getProperty(name);

  test('of defineTask names defineWorkflow', () => {
    expect(hoverOf(exportOf('conclave', 'defineTask'))).toContain('defineWorkflow');
  });

  test.each(['Settings', 'GivenSettings'])('describes each field of %s', (type) => {
    for (const [name, { reason }] of Object.entries(settingNotes))
      expect(hoverOf(fieldOf(type, name))).toContain(reason);
  });

  test.each(['inputMarks', 'machineVersion'])(
    'calls %s internal, without the tag that would remove it',
    (name) => {
      expect(hoverOf(fieldOf('TaskInput', name))).toMatch(/^Internal:/);
      expect(fieldOf('TaskInput', name).getJsDocTags(checker)).toEqual([]);
    },
  );
});

test.each(entryPoints)('the reference names every function, class and constant of %s', (entryPoint) => {
  const page = entryPoint === testing ? testingPage : sdkPage;
  const values = checker.getTypeOfSymbol(moduleOf(entryPoint)).getProperties();
  expect(values).not.toEqual([]);
  expect(values.map(({ name }) => name).filter((name) => !isNamed(name, page))).toEqual([]);
});

test.each(entryPoints.filter((entryPoint) => entryPoint !== testing))(
  'the reference describes every member of the main types of %s',
  (entryPoint) => {
    expect(membersIn(entryPoint, mainTypes)).not.toEqual([]);
    expect(undescribed(entryPoint, sdkPage)).toEqual([]);
  },
);

test('the reference of conclave/testing names every member and option of a simulation', () => {
  const members = membersIn(testing, /^Simulation(Options)?$/);
  expect(members).not.toEqual([]);
  expect(members.filter(([, { name }]) => !isNamed(name, testingPage)).map(([label]) => label)).toEqual([]);
});

describe('the comparison', () => {
  test('misses a member although another type has a member of that name', () => {
    const page = sdkPage.replace('Sends a message once,', '');
    expect(undescribed('conclave', page)).toContain('TaskContext.send');
  });
});

/** Many types have a `send` or a `signal`, so the page must have the member's own doc comment, unless that only refers to another. */
function undescribed(entryPoint: string, page: string): string[] {
  return membersIn(entryPoint, mainTypes).flatMap(([label, member]) => {
    // Each overload adds a part, and the page has only the first.
    const words = oneLine(shortened(member.getDocumentationComment(checker)[0]?.text ?? ''));
    if (/^(Internal|Has no effect):/.test(words)) return [];
    const isDescribed = words.startsWith('Like that of') || (words !== '' && page.includes(words));
    return isDescribed && isNamed(member.name, page) ? [] : [label];
  });
}

/** The public members, also inherited ones, of the exported types whose names match. */
function membersIn(entryPoint: string, types: RegExp): (readonly [label: string, member: ts.Symbol])[] {
  return checker
    .getExportsOfModule(moduleOf(entryPoint))
    .filter(({ name }) => types.test(name))
    .flatMap((type) =>
      checker
        .getDeclaredTypeOfSymbol(type)
        .getProperties()
        .filter(({ name }) => /^[a-z]/.test(name))
        .map((member) => [`${type.name}.${member.name}`, member] as const),
    );
}

/** Whether the name begins a piece of code, or has a heading. */
function isNamed(name: string, page: string): boolean {
  return new RegExp(`(\`|##+ (\\w+\\.)?)${name}\\b`).test(page);
}

function oneLine(text: string): string {
  return text.replaceAll('\\|', '|').replaceAll(/\s+/g, ' ');
}
