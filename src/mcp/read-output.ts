/** The tool that reads a task's output and log. */
import { bytesInMessage } from '../domain/base/sizes.ts';
import { CURSOR_PATTERN, type OutputPiece } from '../runtime/reads/index.ts';
import { ByIdSchema } from '../wire/messages/fields.ts';
import { shapeOf } from '../wire/validation/naming.ts';
import { Type, type Static } from '../wire/validation/schema.ts';
import { Closed, Count, Flag, Text, words } from '../wire/views/views.ts';
import { partOf } from './parts.ts';
import { toolOf } from './tool.ts';
import { isUntrusted, UNTRUSTED_BYTES_MAX } from './untrusted.ts';

const ItemSchema = Closed({
  kind: words(
    ['value', 'log', 'gap', 'restart'],
    'value: written by the handler; adjacent strings are joined',
  ),
  attempt: Count('the attempt that it belongs to'),
  data: Type.Optional(Type.Unknown()),
  note: Type.Optional(Text('what a gap or restart means, or which part of a long value this is')),
});
type Item = Static<typeof ItemSchema>;
const PageSchema = Closed({
  status: Text('status of the task; more output may follow unless it has ended'),
  output: Type.Array(ItemSchema),
  nextCursor: Text('pass it as `after` to read what follows'),
  hasMore: Flag('more output is available now'),
});

/** The cursor before a long piece, and how many of its bytes have been read. */
const AFTER_PATTERN = CURSOR_PATTERN.replace(/\$$/, '(\\+[0-9]{1,6})?$');

export const readOutput = toolOf({
  name: 'read_output',
  description:
    'Reads what the handler of a task has written and logged so far, in pages. That of a plain task is usually gone a minute after its attempt.',
  hints: { readOnlyHint: true },
  takes: Closed({
    id: ByIdSchema.properties.id,
    after: Type.Optional(Type.String({ pattern: AFTER_PATTERN })),
  }),
  says: { id: 'task id', after: '`next_cursor` from the previous call; default: from the start' },
  gives: shapeOf(PageSchema, new Map([[ItemSchema, { data: isUntrusted }]])),
  run: async ({ ask, output }, { id, after = '1-0' }, signal) => {
    // Read first: if the task had ended by then, the output below is complete.
    const { status } = await ask('task', { id });
    const items: Item[] = [];
    const [start = after, offset = '0'] = after.split('+');
    let [bytes, nextCursor] = [0, start];
    for await (const piece of await output(id, { after: start, follow: false, signal })) {
      const [item, last] = [itemOf(piece), items.at(-1)];
      if (last === undefined && isLong(item)) {
        const {
          text,
          bytes: total,
          nextOffset,
        } = partOf(item.data, { field: 'after', offset: Number(offset) });
        const form = typeof item.data === 'string' ? 'text' : 'JSON';
        const note = `bytes ${offset} to ${nextOffset ?? total} of ${total}; joined, the parts are its ${form}`;
        items.push({ ...item, data: text, note });
        if (nextOffset !== null)
          return { status, output: items, nextCursor: `${start}+${nextOffset}`, hasMore: true };
        [bytes, nextCursor] = [Infinity, piece.cursor];
        continue;
      }
      const isJoined = isText(last) && isText(item) && last.attempt === item.attempt;
      bytes += bytesOf(item) + (isJoined ? 0 : bytesInMessage.toolItem);
      if (last !== undefined && bytes > UNTRUSTED_BYTES_MAX)
        return { status, output: items, nextCursor, hasMore: true };
      if (isJoined) last.data += item.data;
      else items.push(item);
      nextCursor = piece.cursor;
    }
    return { status, output: items, nextCursor, hasMore: false };
  },
});

function bytesOf({ data, note }: Item): number {
  return Buffer.byteLength(JSON.stringify(data ?? note ?? null));
}

function isLong(item: Item): boolean {
  return bytesOf(item) > UNTRUSTED_BYTES_MAX;
}

function isText(item: Item | undefined): item is Item & { data: string } {
  return item?.kind === 'value' && typeof item.data === 'string';
}

function itemOf(piece: OutputPiece): Item {
  const { kind, attempt } = piece;
  switch (piece.kind) {
    case 'value':
      return { kind, attempt, data: piece.value };
    case 'log': {
      const { text, fields } = piece;
      return { kind, attempt, data: fields === undefined ? text : `${text} ${JSON.stringify(fields)}` };
    }
    case 'gap':
      return { kind, attempt, note: `output is missing: ${piece.reason}` };
    case 'restart': {
      const since = piece.kept === 0 ? 'start' : 'last saved step';
      return {
        kind,
        attempt,
        note: `disregard the values since the ${since} of this attempt: a retry repeats them`,
      };
    }
  }
}
