/** The tables of docs/internals/costs.md match what the operations cost in the simulation. `make docs` rewrites them. */
import { expect, test } from 'vitest';
import { noCounts } from '../../simulation/support/cost-meter.ts';
import {
  append,
  costOf,
  event,
  request,
  task,
  workflowOf,
  type Conditions,
  type Cost,
  type FleetKind,
  type Operation,
} from '../../simulation/support/costs.ts';
import { expectTable, tableUnder } from '../../support/cost-tables.ts';

interface Row {
  readonly name: string;
  readonly operation: Operation;
  /** The row shows how much more `operation` costs than this one. */
  readonly beyond?: Operation;
  /** The operation's share of what is written to the value stream only now and then. Such a row is not measured in bulk. */
  readonly rareBytes?: number;
}

const fiveSteps = workflowOf(5);

// How often a large state is written again depends on the bytes that were appended, so long calls find that in less time.
const [LINES_PER_CALL, CALLS] = [100, 56];
const rewrites = await costOf(append(LINES_PER_CALL, CALLS), { kind: 'single', atOnce: 1 });
const line = {
  name: 'line, 1 MB',
  operation: append(1),
  rareBytes: Math.round(rewrites.valueBytesWritten / (LINES_PER_CALL * CALLS)),
};

const rows: readonly Row[] = [
  { name: 'task', operation: task(10) },
  { name: 'task, 10 KB', operation: task(10_000) },
  { name: 'workflow, 5 steps', operation: fiveSteps },
  { name: 'one more step', operation: workflowOf(6), beyond: fiveSteps },
  { name: 'request', operation: request(200) },
  { name: 'event', operation: event(200) },
  { name: 'event, 10 KB', operation: event(10_000) },
  line,
];

const headings: Readonly<Record<keyof Cost, string>> = {
  hops: 'hops',
  messages: 'messages',
  entries: 'entries',
  events: 'events',
  ledgerBytes: 'ledger bytes',
  valueBytesWritten: 'value bytes written',
  valueBytesRead: 'read',
};
const columns = Object.keys(headings) as (keyof Cost)[];

const tables = [
  { heading: 'Alone', atOnce: 1, kinds: ['young', 'cold', 'single'] },
  { heading: 'In bulk', atOnce: 50, kinds: ['young', 'cold'] },
] as const;

test.each(tables)(
  'the costs under $heading are those of the simulation',
  async ({ heading, atOnce, kinds }) => {
    expectTable(heading, await tableOf(kinds, { atOnce }));
  },
);

test('the costs under At random are those of the simulation', async () => {
  const atRandom = { atOnce: 100, perSecond: 200, hopMs: 1 };
  const lineOf = (name: string, kind: string, cells: readonly string[]): string =>
    `${name.padEnd(19)}${kind.padEnd(6)}${cells.map((cell) => cell.padStart(11)).join('')}\n`;
  let table = lineOf('operation', 'fleet', ['alone', 'at random', 'messages', 'entries']);
  for (const { name, operation } of rows.filter((row) => /^(task|workflow.*|request)$/.test(row.name)))
    for (const kind of ['worker', 'single'] as const) {
      const alone = await costOf(operation, { kind, atOnce: 1 });
      const { hops, messages, entries } = await costOf(operation, { ...atRandom, kind });
      const each = [messages, entries].map((count) => (count / atRandom.atOnce).toFixed(2));
      table += lineOf(name, kind, [String(alone.hops), hops.toFixed(1), ...each]);
    }
  expectTable('At random', table);
});

// A timer on an operation's path would count as a different number of hops here.
test('the costs of lone operations depend neither on the seed nor on the time of a hop', async () => {
  const [{ heading, atOnce, kinds }] = tables;
  expect(await tableOf(kinds, { atOnce, seed: 2, hopMs: 0.5 })).toBe(tableUnder(heading));
});

test.each(tables[0].kinds)(
  'a line appended to a state of 1 MB writes at most 4 KB on average in a %s fleet',
  async (kind) => {
    expect(rewrites.valueBytesWritten).toBeGreaterThan(2_000_000);
    const { ledgerBytes, valueBytesWritten } = await costOf(line.operation, { kind, atOnce: 1 });
    expect(ledgerBytes + valueBytesWritten + line.rareBytes).toBeLessThanOrEqual(4_000);
  },
);

test.each(tables[0].kinds)('a %s fleet that is given nothing to do costs nothing', async (kind) => {
  expect(await costOf(() => Promise.resolve(), { kind, atOnce: 1 })).toEqual({ ...noCounts, hops: 0 });
});

/** Columns have fixed widths, so that a change of one cost changes one line. */
async function tableOf(kinds: readonly FleetKind[], conditions: Omit<Conditions, 'kind'>): Promise<string> {
  const { atOnce } = conditions;
  // Operations that run at once wait for each other, so only a lone one has a path of its own.
  const shown = columns.filter((column) => atOnce === 1 || column !== 'hops');
  const lineOf = (name: string, kind: string, cellOf: (column: keyof Cost) => string): string => {
    const cells = shown.map((column) => cellOf(column).padStart(Math.max(headings[column].length, 7) + 2));
    return `${name.padEnd(19)}${kind.padEnd(6)}${cells.join('')}\n`;
  };
  const measured = new Map<FleetKind, Map<Operation, Cost>>(kinds.map((kind) => [kind, new Map()]));
  let table = lineOf('operation', 'fleet', (column) => headings[column]);
  for (const { name, operation, beyond, rareBytes = 0 } of rows) {
    if (rareBytes > 0 && atOnce > 1) continue;
    for (const [kind, costs] of measured) {
      const cost = await costOf(operation, { ...conditions, kind });
      cost.valueBytesWritten += rareBytes;
      costs.set(operation, cost);
      const base = beyond && costs.get(beyond);
      table += lineOf(name, kind, (column) => {
        const each = (cost[column] - (base?.[column] ?? 0)) / atOnce;
        return atOnce === 1 ? String(each) : each.toFixed(column.includes('Bytes') ? 0 : 2);
      });
    }
  }
  return table;
}
