/** A read that fails proves nothing, so compaction keeps the original until a read matches its digest. */
import { describe, expect, test } from 'vitest';
import type { Handler } from '../../../src/index.ts';
import { MINUTE, SECOND, textOf, valueFleet } from '../support/value-fleet.ts';

const order: Handler = async ({ payload }, { receive }) => {
  await receive('ship');
  return payload;
};

/** What a broker answers when it cannot load a block, and what a damaged replica may answer. */
const faults = {
  'no message': () => ({ kind: 'missing' }),
  'a flipped bit': (data) => ({ kind: 'message', data: data.map((byte, i) => (i === 9 ? byte ^ 1 : byte)) }),
  'half a message': (data) => ({ kind: 'message', data: data.slice(0, data.length / 2) }),
};

describe.each([
  ['of an idle task', 1_000],
  ['of a large value', 40_000],
])('compaction %s', (_, bytes) => {
  test.each(Object.keys(faults))('keeps its original while reads give %s', async (fault) => {
    const settings = { formatDelayMs: 1, cacheBytesMax: 1, coldAfterMs: 5 * SECOND, warmBytes: 1 };
    const { fleet, shelf, pass, reasons } = await valueFleet({ tasks: { order }, settings });
    const payload = textOf(bytes);
    const waiting = await fleet.submit({ type: 'order', payload });
    await pass(10 * SECOND);
    const originals = [...shelf.contents!.messages.keys()];
    expect(originals).not.toEqual([]);
    const upload = await fleet.submit({ type: 'length', payload: textOf(280_000, 'x'), delayMs: MINUTE });

    shelf.read = ({ sequence }) => faults[fault](shelf.contents!.messages.get(sequence));
    await upload.cancel();
    await fleet.delete(upload.id);
    await pass(MINUTE);
    const [kept, written] = [[...shelf.contents!.messages.keys()], shelf.contents!.last];
    expect(kept).toEqual(expect.arrayContaining(originals));
    expect(await reasons()).toContain(`message ${originals[0]} of the value stream`);
    await pass(MINUTE);
    expect(shelf.contents!.last).toBe(written);

    Reflect.deleteProperty(shelf, 'read');
    await pass(MINUTE);
    expect(originals.filter((sequence) => shelf.contents!.messages.has(sequence))).toEqual([]);
    expect(await reasons()).toBe('');
    await waiting.send({});
    expect(await waiting.result()).toBe(payload);
  });
});
