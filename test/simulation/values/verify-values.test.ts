/** `verify` beside a running fleet, which purges what the checked state still needed. */
import { expect, test } from 'vitest';
import { LedgerSource } from '../../../src/runtime/reads/past/ledger-source.ts';
import { verifyEntries } from '../../../src/sdk/ledger/verify-entries.ts';
import { inspectValues } from '../../../src/runtime/values/records.ts';
import { answerTo, run } from '../../../src/coroutine.ts';
import { MINUTE, SECOND, textOf, throughPages, valueFleet } from '../support/value-fleet.ts';

async function stage() {
  const simulation = await valueFleet({ settings: { valueGraceMs: SECOND } });
  const { fleet, pass, shelf, world } = simulation;
  const task = await fleet.submit({ type: 'length', payload: textOf(100_000) });
  await task.result();
  const purge = async () => {
    await fleet.delete(task.id);
    await pass(2 * MINUTE);
    expect(shelf.contents.messages.size).toBe(0);
  };
  return { ...simulation, purge, ledger: world.host('reader').ports('default').ledger };
}

test('a value that is purged after the ledger was read is no problem', async () => {
  const { ledger, purge, settled } = await stage();
  class Slow extends LedgerSource {
    async inspectValues(...given) {
      await purge();
      return super.inspectValues(...given);
    }
  }
  expect(await settled(verifyEntries(new Slow(ledger), {}))).toMatchObject({ ok: true, problems: [] });
});

test('a message that is gone when it is read counts only if the ledger still needs it', async () => {
  const { state, purge } = await stage();
  const before = throughPages(state);
  await purge();
  const stream = {
    describe: (done) => done({ kind: 'found', ...before.valueStream, first: 1 }),
    read: (_, done) => done({ kind: 'missing' }),
  };
  const problemsIf = async (latest) => {
    const catchUp = () => answerTo((done) => done(latest));
    return (await new Promise((resolve) => run(inspectValues(stream, before, true, catchUp), resolve)))
      .problems;
  };
  expect(await problemsIf(state)).toEqual([]);
  expect(await problemsIf(before)).toContainEqual(expect.stringContaining('is missing'));
});
