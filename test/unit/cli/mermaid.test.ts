/** A user's chart as Mermaid: its names cannot merge states or break the syntax. */
import { expect, test } from 'vitest';
import { mermaidOf } from '../../../src/cli/charts/mermaid.ts';
import { chartOf, statesIn } from '../../../src/lib/chart-graph.ts';
import { parseShape } from '../../../src/wire/views/chart-shape.ts';
import { oddMachine, orderMachine } from '../../support/sample-machines.ts';

test.each([oddMachine, orderMachine])(
  'every state of $id has its own id, and every arrow declared ends',
  (machine) => {
    const chart = parseShape(JSON.stringify(chartOf(machine)))!;
    const text = mermaidOf(chart);
    const declared = [...text.matchAll(/^ *state "[^"]+" as (\w+)$/gm)].map(([, id]) => id);
    // One more stands for the machine itself.
    expect(new Set(declared).size).toBe(statesIn(chart).length + 1);
    const ends = [...text.matchAll(/^ *(\S+) --> ([^\s:]+)/gm)].flatMap(([, from, to]) => [from, to]);
    expect(ends.filter((end) => end !== '[*]' && !declared.includes(end))).toEqual([]);
  },
);

test("an event's name stays on its line, without Mermaid's syntax", () => {
  expect(mermaidOf(chartOf(oddMachine))).toContain(String.raw`: say #34;hi#34;#59;\n#60;b#62;`);
});
