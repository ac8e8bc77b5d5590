/** A stored error answers as the thrown one did. */
import { inspect } from 'node:util';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';
import {
  restored,
  storedError,
  storedInResult,
  unmatchedClassOf,
} from '../../../src/values/errors/stored-error.ts';
import { plain } from '../../../src/wire/encoding/plain.ts';

const again = (error, listed = []) => restored(plain(storedError(error)), listed);

class Reply {
  readonly #status: number = 429;
  url = 'a';
  get status() {
    return this.#status;
  }
  get authorization() {
    return 'hunter2';
  }
}
class HttpError extends Error {}
class Busy extends HttpError {
  readonly #status: number = 503;
  readonly #hint = undefined;
  response = new Response('body', { status: 503, headers: { 'retry-after': '7', 'set-cookie': 'hunter2' } });
  details = {
    at: new Date(5),
    ids: new Set([1n]),
    byId: new Map([[1, new URL('http://localhost/')]]),
    max: Infinity,
    stderr: Buffer.from('declined'),
  };
  upstream = { replies: [new Reply()] };
  [Symbol.for('library.error')] = true;
  get isTemporary() {
    return this.#status >= 500;
  }
  get hint() {
    return this.#hint;
  }
  get broken() {
    throw new Error('no');
  }
  get body() {
    return Promise.reject(new Error('no'));
  }
  pauseMs() {
    return 1_000 * Number(this.response.headers.get('retry-after'));
  }
  toJSON() {
    return { status: this.#status };
  }
  override toString() {
    return String(this.#status);
  }
  [inspect.custom]() {
    return String(this.#status);
  }
}

test.each([
  (error) => [error instanceof HttpError, error instanceof Busy, error instanceof TypeError],
  (error) => error instanceof Busy && [error.pauseMs(), error.isTemporary, error.hint, error.constructor],
  (error) => [error.constructor.name, error.name, error.message, Object.keys(error)],
  (error) => [error.isTemporary, error[Symbol.for('library.error')], error.details],
  ({ response }) => [response instanceof Response, response.status, response.ok],
  ({ upstream: { replies } }) => [replies[0].status, replies[0].url, Object.keys(replies[0])],
  ({ cause }) => [cause instanceof Busy, cause instanceof HttpError],
])('answers %s alike, also when it is stored twice', (ask) => {
  const thrown = new Busy('later', { cause: new HttpError('inner') });
  expect([ask(again(thrown)), ask(again(again(thrown)))]).toEqual([ask(thrown), ask(thrown)]);
});

test('matches only the whole chain of names, and no other value', () => {
  const named = (name, parent) => Object.defineProperty(class extends parent {}, 'name', { value: name });
  const error = again(new Busy());
  expect([error instanceof named('Busy', TypeError), error instanceof Error]).toEqual([false, true]);
  expect(unmatchedClassOf(error)).toBe('Busy');
  expect([error instanceof Busy, unmatchedClassOf(error)]).toEqual([true, null]);
  const twin = named('Busy', HttpError);
  for (const other of [error, again(new Busy(), [Busy]), new Busy(), storedError(new Busy()), null, 1])
    expect(other instanceof twin).toBe(false);
  expect(again(new (named('', Error))()) instanceof named('', Error)).toBe(false);
});

test.each([z, z3])('keeps what an error of Zod offers', (zod) => {
  const { error } = zod.object({ password: zod.string() }).safeParse({});
  const ask = (each) => [each instanceof zod.ZodError, each.issues, each.flatten(), each.format()];
  expect([ask(again(error)), ask(again(again(error)))]).toEqual([ask(error), ask(error)]);
});

test.each([new Busy('later'), new DOMException('later', 'AbortError')])(
  'can be logged and copied',
  (thrown) => {
    for (const error of [again(thrown), again(thrown, [Busy])]) {
      for (const text of [String(error), inspect(error), structuredClone(error).message])
        expect(text).toContain('later');
      expect(() => JSON.stringify(error)).not.toThrow();
    }
  },
);

test('keeps no credentials that were hidden, and lets nothing hidden displace a plain field', () => {
  class Bag {
    apiKey = 'hunter2';
    rows = Array(10_000).fill(new Date(0));
  }
  const config = Object.defineProperty({}, 'pass', { value: 'hunter2' });
  const thrown = Object.assign(new Busy(), { bag: new Bag(), config, last: { id: 1 } });
  const text = JSON.stringify(storedError(thrown));
  expect([text.includes('hunter2'), text.length < 40_000, again(thrown).last]).toEqual([
    false,
    true,
    { id: 1 },
  ]);
});

test("keeps the headers of axios, and a document's id", () => {
  class Headers {
    'retry-after' = '7';
    'set-cookie' = 'hunter2';
    get [Symbol.toStringTag]() {
      return 'AxiosHeaders';
    }
  }
  class Document {
    _id = 5;
    _session = 'hunter2';
  }
  const thrown = Object.assign(new Error(), {
    response: { headers: new Headers() },
    existing: new Document(),
  });
  for (const { response, existing } of [again(thrown), again(again(thrown))]) {
    const { headers } = response;
    expect([headers.get('Retry-After'), headers.has('age'), { ...headers }, existing]).toEqual([
      '7',
      false,
      { 'retry-after': '7' },
      { _id: 5 },
    ]);
  }
});

test('may be a thrown Response', () => {
  expect(again(new Response(null, { status: 404 })).status).toBe(404);
});

test('has the stored types of its fields in a result', () => {
  const { details } = restored(storedInResult(new Busy()));
  expect(details).toEqual({ at: new Date(5).toISOString(), ids: [1], byId: { 1: 'http://localhost/' } });
});

test.each([
  ['an error', () => Object.assign(new Error('no'), { detail: undefined })],
  ['a thrown object', () => ({ code: 1, detail: undefined })],
])('%s keeps a field that has no value, also when it is stored again', (_name, make) => {
  expect(Object.keys(again(again(make())))).toContain('detail');
});
