import { expect, test } from 'vitest';
import { maxPayloadFor } from '../../../src/domain/placement/eligibility/message-size.ts';

test.each(['a', 'é', '語', '😀'])(
  'a payload of %s needs its size in UTF-8, and a margin of a few KB',
  (character) => {
    const payload = JSON.stringify(character.repeat(40_000));
    const margin = maxPayloadFor({ payload, target: null }) - Buffer.byteLength(payload);
    expect(margin).toBeGreaterThan(1_000);
    expect(margin).toBeLessThan(5_500);
  },
);
