/**
 * Sends every kind of value along every way of a simulated fleet. `recorded.txt` has what arrives and what the ledger stores, which
 * earlier and later releases must read. The table and the list of docs/reference/values.md are made from what arrives.
 */
import { types } from 'node:util';
import { beforeAll, expect, test } from 'vitest';
import { decodeEntry } from '../../src/wire/encoding/entry.ts';
import { stage } from '../simulation/support/workflow-stage.ts';
import { cellOf, storedTextsIn } from './support/observe.ts';
import { samples } from './support/samples.ts';
import { waysFor } from './support/ways.ts';
import { laidOut, textOf } from '../support/docs.ts';
import { kinds } from '../../src/values/kinds.ts';
import { valuesText } from './support/tables.ts';

const probe = {};
const ways = waysFor(probe);
/** By the name of the sample, in the order of `ways`. */
const outcomes = new Map();

async function outcomesOf(make) {
  const { fleet, world } = await stage(ways.map(({ handler }) => handler));
  const found = [];
  for (const way of ways) {
    let cell;
    Object.assign(probe, {
      make: () => ({ sample: make() }),
      see: (arrived) => void (cell = cellOf(sampleIn(arrived), make())),
    });
    const before = world.ledger('default').entries.length;
    const refusal = await way.run(fleet).then(
      () => null,
      (error) => error.message,
    );
    const entries = world.ledger('default').entries.slice(before);
    const stored = [...new Set(storedTextsIn(entries.map(({ data }) => decodeEntry(data))))];
    found.push(refusal === null ? { cell, stored } : { cell: 'refused', stored: [], refusal });
  }
  return found;
}

/** The object around a sample may have been left out with it. */
const sampleIn = (arrived) => (types.isProxy(arrived) ? arrived : arrived.sample);

beforeAll(async () => {
  for (const [name, make] of Object.entries(samples)) outcomes.set(name, await outcomesOf(make));
});

test('JSON data is kept and stored on every way', () => {
  for (const [i, { cell, stored, refusal }] of outcomes.get('JSON data').entries())
    expect([cell, stored.length > 0], `${ways[i].type} ${ways[i].use}: ${refusal}`).toEqual(['kept', true]);
});

test('what arrives and what is stored are as recorded', async () => {
  const lines = [...outcomes].flatMap(([name, found]) => {
    const alike = new Map();
    for (const [i, { cell, stored }] of found.entries())
      alike.getOrInsert([cell, ...stored].join('\n    '), []).push(`${ways[i].type} ${ways[i].use}`);
    return [name, ...[...alike].map(([text, names]) => `  ${names.join(', ')}: ${text}`)];
  });
  await expect(`${lines.join('\n')}\n`).toMatchFileSnapshot('recorded.txt');
});

test('every row of the table of kinds has a sample', () => {
  const stored = [...outcomes.values()]
    .flat()
    .flatMap((each) => each.stored)
    .join();
  const unused = kinds.filter(({ name, asInstance }) => !stored.includes(asInstance ?? `],"${name}"`));
  expect(unused.map(({ name }) => name)).toEqual([]);
});

test('the reference says what arrives', async () => {
  const path = 'docs/reference/values.md';
  const page = textOf(path).replace(/^\| kind of value.*?(?=\n\n## )/ms, () => valuesText(ways, outcomes));
  await expect(await laidOut(page)).toMatchFileSnapshot(`../../${path}`);
});
