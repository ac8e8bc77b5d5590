/** docs/internals/charts.md matches the charts in actors/. `make docs` redraws them. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { mermaidOf } from '../../../src/cli/charts/mermaid.ts';
import { ownChartOf, charts } from '../../../src/cli/charts/own-chart.ts';
import { blocksByHeading, root, textOf } from '../../support/docs.ts';

const path = 'docs/internals/charts.md';
const drawings = new Map(
  Object.entries(charts).map(([name, machine]) => [name, mermaidOf(ownChartOf(machine))]),
);

if (process.env['UPDATE_DOCS'] !== undefined) {
  let text = textOf(path);
  for (const [name, drawing] of drawings) {
    const section = new RegExp('(^## ' + name + '\\n[\\s\\S]*?^```mermaid\\n)[\\s\\S]*?(^```$)', 'm');
    text = text.replace(section, (_, before: string, after: string) => before + drawing + after);
  }
  writeFileSync(join(root, path), text);
}

test.each([...drawings])('the diagram of %s matches the running chart', (name, drawing) => {
  expect(blocksByHeading(textOf(path), 'mermaid').get(name)).toEqual([drawing]);
});
