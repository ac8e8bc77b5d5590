/** The directory and the reader over blocks that a test writes itself, so that it decides when each read ends. */
import { describe, expect, test } from 'vitest';
import { run } from '../../src/coroutine.ts';
import { addressOfId, addressOfKey, addressOfName, mayBeIn } from '../../src/domain/archive/addresses.ts';
import { clearRows, describeBlock, dropRows, setBlock } from '../../src/domain/archive/blocks.ts';
import { decideArchiveMoves } from '../../src/domain/archive/moves.ts';
import { emptyState } from '../../src/domain/fleet/empty-state.ts';
import { Directory } from '../../src/runtime/archive/directory.ts';
import { ArchiveReader } from '../../src/runtime/archive/reader.ts';
import { summaryOf } from '../../src/runtime/archive/summary.ts';
import { partIn } from '../../src/runtime/values/records.ts';
import { encodeBlock } from '../../src/wire/encoding/block.ts';
import { digestOf } from '../../src/wire/encoding/digest.ts';

const rowsOf = (keys) => keys.map((key) => ({ kind: 'key', type: 'order', endedAt: 0, key }));
const keysOf = (block) => Array.from({ length: 128 }, (_, index) => `${block}-${index}`);

function newState() {
  const valueStream = { id: 'one', last: 0, sealed: 0, released: 0, releases: [] };
  return Object.assign(emptyState(), { genesis: 'genesis', valueStream });
}

function stage() {
  const replica = { state: newState() };
  const directory = new Directory(replica);
  const [messages, reads] = [[null], []];
  const reader = new ArchiveReader({
    state: () => replica.state,
    directory: () => directory,
    *read(record) {
      yield (done) => reads.push(done);
      return partIn(messages[record.sequence], record);
    },
  });
  /** With other keys in `hashed`, those collide with the block's. A block that is not seen comes as if with a snapshot. */
  const write = (id, keys, { hashed = keys, isSeen = true } = {}) => {
    const data = encodeBlock(rowsOf(keys));
    const record = {
      sequence: messages.push(data) - 1,
      offset: 0,
      length: data.length,
      hash: digestOf(data),
    };
    const block = describeBlock(id, record, rowsOf(keys));
    setBlock(replica.state, block);
    if (isSeen)
      directory.observe({ type: 'archive.written', block, summary: summaryOf('genesis', rowsOf(hashed)) });
    else replica.state = { ...replica.state, blocks: new Map(replica.state.blocks) };
    return block;
  };
  const finish = (steps, meanwhile = () => undefined) => {
    const results = [];
    run(steps, (outcome) => results.push(outcome));
    meanwhile();
    while (reads.length > 0) for (const done of reads.splice(0)) done();
    return results[0];
  };
  /** The places of the keys that are found, or why that is not known. */
  const find = (keys, meanwhile) => {
    const { reason, rows } = finish(reader.find(keys.map(addressOfKey)), meanwhile);
    return reason ?? Array.from(rows.values(), ({ block, index, row }) => [row.key, block, index]);
  };
  const lookup = (key) => directory.lookup(addressOfKey(key));
  return { replica, directory, reader, messages, reads, write, finish, find, lookup };
}

describe('the directory', () => {
  test('finds each live row while it grows, is swept and reuses its room', () => {
    const { replica, directory, write, lookup } = stage();
    const misplaced = () =>
      [...replica.state.blocks.keys()].flatMap((block) =>
        keysOf(block).filter(
          (key, index) => JSON.stringify(lookup(key).places) !== JSON.stringify([{ block, index }]),
        ),
      );
    const blocks = Array.from({ length: 300 }, (_, id) => write(id, keysOf(id)));
    expect([misplaced(), directory.isSweepDue]).toEqual([[], false]);
    const { bytes } = directory;
    for (const block of blocks.slice(0, 100)) dropRows(replica.state, block);
    expect(directory.isSweepDue).toBe(false);
    for (const block of blocks.slice(100, 280)) dropRows(replica.state, block);
    expect(directory.isSweepDue).toBe(true);
    const sweep = directory.sweep();
    for (let step = 0; sweep.next().done !== true; step += 1) {
      if (step % 1_000 !== 0) continue;
      write(300 + step, keysOf(300 + step));
      expect(misplaced()).toEqual([]);
    }
    expect([directory.bytes < bytes / 2, directory.isSweepDue]).toEqual([true, false]);
    write(9_000, keysOf(9_000));
    expect(misplaced()).toEqual([]);
    expect(keysOf(279).filter((key) => lookup(key).kind !== 'absent')).toEqual([]);
  });

  test('frees the room that it reserved for addresses that its blocks do not have', () => {
    const { directory, write, lookup } = stage();
    const blocks = Array.from({ length: 100 }, (_, id) => write(id, keysOf(id), { isSeen: false }));
    Array.from(directory.reserve());
    for (const block of blocks)
      directory.observe({
        type: 'archive.written',
        block,
        summary: summaryOf('genesis', rowsOf(keysOf(block.id))),
      });
    const { bytes, isSweepDue } = directory;
    Array.from(directory.sweep());
    expect([isSweepDue, directory.bytes < bytes, directory.isSweepDue]).toEqual([true, true, false]);
    expect(lookup('99-127').places).toEqual([{ block: 99, index: 127 }]);
  });

  test('follows a state that has discarded uncommitted entries', () => {
    const { replica, directory, write, lookup } = stage();
    const committed = write(0, ['kept', 'recalled']);
    clearRows(replica.state, committed, [1]);
    write(1, ['discarded']);
    expect(lookup('recalled').kind).toBe('absent');
    replica.state = newState();
    setBlock(replica.state, committed);
    expect([lookup('recalled').kind, lookup('discarded').kind]).toEqual(['maybe', 'absent']);
    write(1, ['of the successor'], { isSeen: false });
    expect([lookup('of the successor').kind, [...directory.missing]]).toEqual(['unknown', [1]]);
  });

  test('ignores the summary of a block that has been rewritten since', () => {
    const { directory, write } = stage();
    write(0, ['b'], { isSeen: false });
    expect(directory.missing.size).toBe(1);
    directory.add([0, 'an earlier digest', Buffer.from(summaryOf('genesis', rowsOf(['a', 'b'])), 'base64')]);
    expect(directory.missing.size).toBe(1);
  });

  test.each([
    ['run', 'order', [true, true, false]],
    ['run', 'ord', [true, false, false]],
    ['key', 'order', [false, false, true]],
  ])('knows which addresses a missing block of kind %s and type %s could have', (kind, type, expected) => {
    const addresses = [addressOfId('t-1'), addressOfName('order', 'a b'), addressOfKey('name order a')];
    expect(addresses.map((address) => mayBeIn({ kind, type }, address))).toEqual(expected);
  });

  test('has summaries whose layout and hashes never change', () => {
    expect(summaryOf('genesis', rowsOf(['a', 'b']))).toBe('AAAAiWs3CmUADo1jj+9KAQ==');
  });
});

describe('the reader', () => {
  test('compares a hit with the full address', () => {
    const { reader, write, find } = stage();
    write(0, ['real'], { hashed: ['twin'] });
    expect(reader.peek(addressOfKey('twin'))).toBe('unread');
    expect([find(['twin']), reader.peek(addressOfKey('twin'))]).toEqual([[], 'absent']);
    write(1, ['twin'], { isSeen: false });
    expect(find(['twin'])).toContain('directory');
    write(1, ['twin']);
    expect(find(['twin'])).toEqual([['twin', 1, 0]]);
  });

  test('answers for the state after its read', () => {
    const { replica, reader, write, find, finish } = stage();
    const block = write(0, ['recalled', 'moved', 'still']);
    const found = find(['recalled', 'moved', 'new'], () => {
      clearRows(replica.state, block, [0, 1]);
      write(1, ['new', 'moved']);
    });
    expect(found).toEqual([
      ['moved', 1, 1],
      ['new', 1, 0],
    ]);
    write(2, ['deleted', 'kept']);
    expect(finish(reader.rowsOf(2), () => write(2, ['kept'])).rows).toMatchObject([
      { index: 0, row: { key: 'kept' } },
    ]);
  });

  test('shares a read, and needs none for a new name or a cached block', () => {
    const { reader, reads, write, find } = stage();
    write(0, ['a', 'b']);
    find(['new'], () => expect(reads).toHaveLength(0));
    run(reader.rowsOf(0), () => undefined);
    find(['a'], () => expect(reads).toHaveLength(1));
    expect(find(['b'], () => expect(reads).toHaveLength(0))).toEqual([['b', 0, 1]]);
  });

  test('finds rows in more blocks than its cache holds', () => {
    const { reader, write, find } = stage();
    const keys = Array.from({ length: 700 }, (_, id) => `key-${id}`);
    for (const [id, key] of keys.entries()) write(id, [key]);
    expect(find(keys)).toEqual(keys.map((key, id) => [key, id, 0]));
    expect(reader.peek(addressOfKey(keys[0]))).toBe('unread');
  });

  test.each([
    ['is missing', null],
    ['does not match its digest', encodeBlock(rowsOf(['b']))],
  ])('names a block that %s, and reads it again', (flaw, message) => {
    const { messages, write, find } = stage();
    write(7, ['a']);
    const [original] = messages.splice(1, 1, message);
    expect(find(['a'])).toBe(`block 7, in message 1 of the value stream, ${flaw}`);
    messages[1] = original;
    expect(find(['a'])).toEqual([['a', 7, 0]]);
  });
});

test('the copy of a block that has been rewritten meanwhile is garbage', () => {
  const { replica, write } = stage();
  const copies = [write(0, ['a', 'b']), write(1, ['c'])].map(({ id, record }) => ({
    table: 'blocks',
    id,
    from: record.sequence,
    to: 10 + id,
  }));
  write(0, ['b']);
  const events = [];
  decideArchiveMoves({ state: replica.state, emit: (event) => events.push(event) }, copies);
  expect(events).toEqual([{ type: 'archive.moved', moves: [copies[1]] }]);
});
