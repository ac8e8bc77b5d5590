/** Our reader and writer of NATS messages, against the library's parser and publisher. */
import { MsgImpl } from 'nats/lib/nats-base-client/msg.js';
import { Kind, Parser, type ParserEvent } from 'nats/lib/nats-base-client/parser.js';
import { ProtocolHandler } from 'nats/lib/nats-base-client/protocol.js';
import { expect, test } from 'vitest';
import { toMsgHdrs, toRecord } from '../../../src/nats/bus/headers.ts';
import type { NatsMessage } from '../../../src/nats/connection/client.ts';
import { MessageReader } from '../../../src/nats/connection/message-reader.ts';
import { MessageWriter } from '../../../src/nats/connection/message-writer.ts';
import type { Outgoing } from '../../../src/ports.ts';

const large = 'MSG a 1 3\r\nü'.repeat(12_000);

function framed(start: string, data: string, headers = ''): string {
  const sizes = [...(headers === '' ? [] : [headers]), headers + data].map((text) => Buffer.byteLength(text));
  return `${headers === '' ? '' : 'H'}MSG ${start} ${sizes.join(' ')}\r\n${headers}${data}\r\n`;
}

const stream = Buffer.from(
  [
    'PING\r\n',
    framed('a.b 1', ''),
    framed('grüße 22 7', 'PING\r\n'),
    framed('a 3', '', 'NATS/1.0 503\r\n\r\n'),
    'INFO {"ldm":true}\r\n',
    framed('a 3 ', '', 'NATS/1.0 408 Request Timeout\r\nNats-Pending-Bytes: 4\r\n\r\n'),
    framed('a\t4 _INBOX.x', large, 'NATS/1.0\r\nA: 1\r\nA: 2\r\n__proto__:é: x \r\nno colon\r\nB:\r\n\r\n'),
    "-ERR 'Stale Connection'\r\n",
    framed('z 5', large),
    'PONG\r\n',
  ].join(''),
);

function shown(sid: number, { subject, reply, data, headers }: NatsMessage): unknown {
  const text = Buffer.from(data).toString();
  return { sid, subject, reply, text, code: headers?.code, headers: Object.entries(toRecord(headers)) };
}

function libraryParser(events: (() => unknown)[]): Parser {
  const push = ({ kind, msg, data = new Uint8Array(0) }: ParserEvent): void => {
    if (kind === Kind.MSG && msg !== undefined)
      events.push(() => shown(msg.sid, new MsgImpl(msg, data, null as never)));
    else events.push(() => [kind, Buffer.from(data).toString()]);
  };
  return new Parser({ push });
}

test.each([1, 2, 7, 100, 70_000, Infinity])(
  'the reader agrees with the library in reads of %d bytes',
  (bytes) => {
    const expected: (() => unknown)[] = [];
    libraryParser(expected).parse(stream);
    // Evaluated last, to show that no message shares the buffer of later reads.
    const events: (() => unknown)[] = [];
    const control = libraryParser(events);
    const reader = new MessageReader({
      message: (sid, message) => events.push(() => shown(sid, message)),
      control: (line) => control.parse(line),
    });
    for (let at = 0; at < stream.length;) {
      const buffer = reader.nextBuffer();
      const length = stream.copy(buffer, 0, at, Math.min(stream.length, at + bytes));
      reader.read(buffer, length);
      at += length;
    }
    expect(expected).toHaveLength(10);
    expect(events.map((event) => event())).toEqual(expected.map((event) => event()));
  },
);

test.each(['MSG a\r\n', 'MSG a 1 -2\r\n', 'HMSG a 1 9 2\r\nab\r\n'])('the reader refuses %j', (text) => {
  const reader = new MessageReader({ message: () => undefined, control: () => undefined });
  expect(() => reader.read(Buffer.from(text), text.length)).toThrow(Error);
});

function unconnected(): ProtocolHandler {
  const protocol = new ProtocolHandler({ servers: ['127.0.0.1:1'] }, null as never);
  return Object.assign(protocol, { info: { headers: true, max_payload: 300_000 } });
}

test('the writer produces the same bytes as the library, in order with its commands', () => {
  const messages: (Outgoing & { readonly reply?: string })[] = [
    { subject: 'a', data: new Uint8Array(0) },
    { subject: 'grüße', data: Buffer.from(large), reply: 'r.1', headers: { A: ' é ', 'B-c': '' } },
    { subject: 'b', data: Buffer.from(large) },
    { subject: 'c', data: Buffer.from('x'), reply: 'r.2' },
  ];
  const [library, own] = [unconnected(), unconnected()];
  const writer = new MessageWriter(own);
  Object.assign(own, { outbound: writer });
  for (const { reply, ...message } of messages) {
    const headers = message.headers === undefined ? {} : { headers: toMsgHdrs(message.headers) };
    library.publish(message.subject, message.data, { reply: reply ?? '', ...headers });
    writer.publish(message, reply);
    for (const protocol of [library, own]) protocol.sendCommand('SUB x 1\r\n');
  }
  expect(Buffer.concat(writer.drain()).equals(library.outbound.drain())).toBe(true);
  expect(writer.size()).toBe(0);
});

test.each([
  [{ headers: { A: 'x\r\nPUB b 0' } }, 'invalid header "A"'],
  [{ headers: { 'A b': 'x' } }, 'invalid header "A b"'],
  [{ data: new Uint8Array(299_999), headers: { A: 'x' } }, 'MAX_PAYLOAD_EXCEEDED'],
])('the writer refuses a message that the server would misread or reject (%#)', (wrong, error) => {
  const writer = new MessageWriter(unconnected());
  expect(() => writer.publish({ subject: 'a', data: new Uint8Array(0), ...wrong }, undefined)).toThrow(error);
  expect(writer.size()).toBe(0);
});
