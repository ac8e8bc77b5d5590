import { createHash } from 'node:crypto';
import { inspect } from 'node:util';
import { describe, expect, test } from 'vitest';
import { FRAME_BYTES, nonceOf, openFrame, sealFrame, type FrameBinding } from '../../src/sealing/frame.ts';
import { Keyring, newKey } from '../../src/sealing/keys.ts';
import { frameIn, openMessage, openReply, sealMessage, sealReply } from '../../src/sealing/messages.ts';
import { Xaes } from '../../src/sealing/xaes.ts';
import vectors from './vectors.json' with { type: 'json' };

const hex = (text: string) => Buffer.from(text, 'hex');
const textOf = (data: Uint8Array) => Buffer.from(data).toString();
const keys = new Keyring(vectors.keys.map(({ text }) => text));
const { fleet } = vectors;

describe('XAES-256-GCM', () => {
  test.each(vectors.xaes.cases)('gives the published ciphertext for the key $key', (each) => {
    const cipher = new Xaes(hex(each.key));
    const [nonce, associated] = [Buffer.from(each.nonce), Buffer.from(each.associated)];
    const sealed = Buffer.concat(cipher.encrypt(nonce, [Buffer.from(each.plaintext)], associated));
    expect(sealed.toString('hex')).toBe(each.sealed);
    expect(cipher.decrypt(nonce, sealed, associated)?.toString()).toBe(each.plaintext);
  });

  test('gives the published hash of 10,000 accumulated cases', () => {
    const { iterations, hash } = vectors.xaes.accumulated;
    const source = createHash('shake128', { outputLength: iterations * 568 }).digest();
    const all = createHash('shake128', { outputLength: 32 });
    let at = 0;
    const take = (length: number) => source.subarray(at, (at += length));
    for (let i = 0; i < iterations; i += 1) {
      const [cipher, nonce] = [new Xaes(take(32)), take(24)];
      const [plain, associated] = [take(take(1)[0]!), take(take(1)[0]!)];
      all.update(Buffer.concat(cipher.encrypt(nonce, [plain], associated)));
    }
    expect(all.digest('hex')).toBe(hash);
  });
});

describe('a list of keys', () => {
  const [first, second] = vectors.keys;

  test('has the ids of its entries, in order', () => {
    const list = new Keyring(` ${second!.text},unsealed\n${first!.text}\n`);
    expect(list.ids).toEqual([second!.id, 'unsealed', first!.id]);
    expect([list.first?.id, list.admitsUnsealed]).toEqual([second!.id, true]);
    expect([keys.admitsUnsealed, new Keyring(['unsealed', newKey()]).first]).toEqual([false, null]);
  });

  test.each(
    [...vectors.invalidLists, [], [undefined], [first!.text, ''], Array.from({ length: 17 }, newKey)].map(
      (list) => [list],
    ),
  )('is refused without being quoted: %#', (list) => {
    const make = () => new Keyring(list as string);
    expect(make).toThrow(expect.objectContaining({ code: 'INVALID' }));
    expect(make).not.toThrow(/[\w-]{30}/);
  });

  test('shows no key when it is logged', () => {
    const shown = inspect(keys, { depth: 9, showHidden: true }) + JSON.stringify([keys, keys.first]);
    expect(shown).not.toMatch(/conclave_key|Buffer|Uint8Array/);
  });
});

describe('a frame', () => {
  const binding: FrameBinding = { fleet, kind: 'entry', place: 7 };
  const frame = sealFrame(keys.first!, binding, [Buffer.from('se'), Buffer.from('cret')]);

  test('opens for its binding, and for no other', () => {
    expect(openFrame(keys, binding, frame)).toMatchObject({ kind: 'opened', data: Buffer.from('secret') });
    expect(frame.length).toBe(6 + FRAME_BYTES);
    for (const other of [{ fleet: 'other' }, { kind: 'snapshot' }, { place: 8 }] as const)
      expect(openFrame(keys, { ...binding, ...other }, frame).kind).toBe('damaged');
  });

  test('opens with no byte changed or removed', () => {
    for (let at = 0; at < frame.length; at += 1) {
      const isInId = at >= 2 && at < 10;
      expect(openFrame(keys, binding, frame.with(at, frame[at]! ^ 1)).kind).toBe(
        isInId ? 'locked' : 'damaged',
      );
      expect(openFrame(keys, binding, frame.subarray(0, at)).kind).toBe('damaged');
    }
  });

  test('names the key that a list lacks', () => {
    expect(openFrame(new Keyring(newKey()), binding, frame)).toEqual({ kind: 'locked', keyId: keys.ids[0] });
  });

  test('has a nonce of its own', () => {
    const frames = Array.from({ length: 1_000 }, () => sealFrame(keys.first!, binding, []));
    expect(new Set(frames.map(nonceOf)).size).toBe(frames.length);
  });
});

describe.each(vectors.messages)('the vector of a message on $subject', (each) => {
  const { subject } = each;
  const headers = each.headers as Record<string, string>;
  const key = keys.get(each.keyId)!;
  const frame = hex(each.frame);

  test('is what is sent, and opens on no other subject', () => {
    const { sent } = sealMessage(
      key,
      fleet,
      { subject, headers, data: Buffer.from(each.body) },
      hex(each.nonce),
    );
    if (each.json === null) expect(sent).toEqual({ data: frame, headers: {} });
    else expect(JSON.parse(textOf(sent.data))).toEqual(each.json);
    expect(frameIn(subject, sent.data)).toEqual(frame);
    expect(openMessage(keys, fleet, subject, frame)).toMatchObject({ headers, data: Buffer.from(each.body) });
    expect(openMessage(keys, fleet, `${subject}x`, frame).kind).toBe('damaged');
  });

  test('has a reply that answers no other request', () => {
    const content = { headers: each.reply.headers, data: Buffer.from(each.reply.body) };
    const reply = sealReply(key, fleet, frame, content, hex(each.reply.nonce));
    expect(reply).toEqual(hex(each.reply.frame));
    expect(openReply(keys, fleet, frame, reply)).toMatchObject(content);
    const again = sealMessage(key, fleet, { subject, headers, data: Buffer.from(each.body) });
    expect(openReply(keys, fleet, again.frame, reply).kind).toBe('damaged');
  });
});
