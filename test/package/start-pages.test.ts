/**
 * One reader follows the README and then every start page, in one folder and against the installed package. What a page leaves
 * running or stored is still there on the next. `test/support/tutorial.ts` describes how a page is read.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { blocksByHeading, root, textOf } from '../support/docs.ts';
import { natsCommandFolder } from '../support/nats-command.ts';
import {
  checkTypes,
  follow,
  manualIn,
  newReader,
  openTerminal,
  readersSteps,
  type Reader,
} from '../support/reader.ts';
import { stepsOf } from '../support/tutorial.ts';
import { PATIENCE_MS } from '../support/until.ts';

const { pages, furtherPages, startPages, pythonPage, pagesAfter } = manualIn(root);

test('the links from the README lead through a workflow, an actor and a test, and the index has every start page', () => {
  expect(pages).toEqual(['first-workflow.md', 'first-actor.md', 'first-test.md']);
  expect([...pages, ...furtherPages, 'install.md', 'python.md'].toSorted()).toEqual(
    readdirSync(join(root, 'docs/start')).toSorted(),
  );
  expect(textOf('docs/README.md').match(/(?<=^\d\. .*\(start\/)[\w.-]+/gm)).toEqual(pages);
});

// install.test.ts covers the other ways that the page describes.
test('install.md sets up the same project as the README, and leads to the same pages', () => {
  const [install] = blocksByHeading(textOf('docs/start/install.md'), 'sh').get('In a project') ?? [];
  expect(textOf('README.md')).toContain(install);
  expect(pagesAfter('docs/start/install.md')).toEqual(pages);
});

test('the README and the start pages work as printed, in order', { timeout: 8 * PATIENCE_MS }, async () => {
  const reader = await newReader();
  await follow(readersSteps(await startPages()), reader);
  await checkTypes(reader.cwd);
  await watchElection(reader);
});

test(
  'the start page for Python works as printed, in a folder of its own',
  { timeout: 8 * PATIENCE_MS },
  async () => {
    await follow(stepsOf(await pythonPage()), await newReader());
  },
);

async function watchElection(reader: Reader): Promise<void> {
  const bin = await natsCommandFolder();
  if (bin === null) {
    process.stderr.write('SKIPPED: there is no nats command, and no Go to build it with\n');
    return;
  }
  const { script, output } = stepsOf(textOf('README.md')).find((step) => step.script?.startsWith('nats '));
  const terminal = openTerminal(`${bin}/${script}`, reader);
  onTestFinished(() => terminal.interrupt());
  // The command does not say when it has subscribed, so the program runs until an election has been seen.
  do {
    const hunters = openTerminal('node hunters.mts', reader);
    await hunters.read('…\nconsole: …\n').finally(() => hunters.interrupt());
  } while (!terminal.hasPrintedOrEnded('candidacy'));
  await terminal.read(`…\n${output}…\n`);
}
