/** Runs axe-core's accessibility checks on a page. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import type { Result } from 'axe-core';
import type { Page } from 'playwright-core';

const axe = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

/** Resolves when every running animation that has an end has ended or been cancelled. */
const animationsEnded = `Promise.allSettled(
  document
    .getAnimations()
    .filter(({ playState, effect }) => playState === 'running' && effect.getComputedTiming().endTime < Infinity)
    .map(({ finished }) => finished),
).then(() => undefined)`;

/** The page's violations, as `light: rule: element`. In dark mode only colours are checked again. */
export async function faultsOn(page: Page): Promise<readonly string[]> {
  // A view that is still loading has no heading yet.
  await page.locator('h1').first().waitFor({ state: 'attached' });
  if (await page.evaluate('window.axe === undefined')) await page.evaluate(`${axe}\n;undefined`);
  const faults: string[] = [];
  for (const [colorScheme, runOnly] of [
    ['dark', ['color-contrast']],
    ['light', undefined],
  ] as const) {
    await page.emulateMedia({ colorScheme });
    // Text that is fading in has a low contrast for a moment.
    await page.evaluate(animationsEnded);
    const options = JSON.stringify({ runOnly, resultTypes: ['violations'] });
    const violations = await page.evaluate<Result[]>(
      `axe.run(document, ${options}).then((all) => all.violations)`,
    );
    for (const { id, nodes } of violations)
      faults.push(...nodes.map(({ target }) => `${colorScheme}: ${id}: ${target.join(' ')}`));
  }
  return faults;
}
