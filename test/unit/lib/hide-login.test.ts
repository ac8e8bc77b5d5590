import { expect, test } from 'vitest';
import { hideLogin, hideLogins } from '../../../src/lib/hide-login.ts';
import { manualInstall } from '../../../src/nats/server/server-binary.ts';

test.each([
  manualInstall(),
  'https://binaries.nats.dev/nats-io/nats-server/v2@latest',
  'http://localhost:8200/coordination/tasks?search=alice@example.com',
  'file:///srv/node_modules/@acme/jobs/index.js',
  'nats://127.0.0.1:4222 refused alice@example.com',
])('keeps %s', (text) => {
  expect(hideLogins(text)).toBe(text);
});

test.each([
  ['nats://ada:secret@host', 'nats://***@host'],
  ['nats://to/ken@host', 'nats://***@host'],
  ['tls://ada:12/s@e,c?r#et@host:4222', 'tls://***@host:4222'],
  ['nast://ada:12/secret@host:4222', 'nast://***@host:4222'],
  ['https://ada:sec/ret@host/path', 'https://***@host/path'],
  ['https://ada:secret@host/v2@latest', 'https://***@host/v2@latest'],
  ['https://host/?to=nats://ada:secret@other', 'https://host/?to=nats://***@other'],
  ['--servers=nats://to/ken@host', '--servers=nats://***@host'],
  ['ada:secret@host:4222', '***@host:4222'],
])('hides only the login of %s', (text, shown) => {
  expect([hideLogins(`at ${text} now`), hideLogin(text)]).toEqual([`at ${shown} now`, shown]);
});

test('keeps each host of a list', () => {
  expect(hideLogins('nats://a:1,nats://ada:secret@b:2,tls://bob:secret@c:3')).toBe(
    'nats://a:1,nats://***@b:2,tls://***@c:3',
  );
});
