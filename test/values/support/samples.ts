/** A sample of each kind of value, by its name in the tables of docs/reference/values.md. */

/** Ends in the first half of an emoji. */
export const cut = 'tea 🍵'.slice(0, 5);

class Host {
  name = 'a';
  ping() {}
}

class Money {
  toJSON() {
    return '5 EUR';
  }
}

class Decimal {
  toJSON() {
    return '1.5';
  }
  toString() {
    return '1.5';
  }
  valueOf() {
    return 1.5;
  }
}

/** The stack would differ between machines. */
const errorWith = (fields) => Object.assign(new TypeError('no'), { stack: 'TypeError: no', ...fields });

function cycle() {
  const value = { self: null };
  value.self = value;
  return value;
}

export const samples = {
  'JSON data': () => ({ a: [1, 'b', null] }),
  '`undefined` in an array': () => [undefined],
  '`undefined` in an object': () => ({ a: undefined }),
  '`-0`': () => -0,
  '`NaN`, `Infinity`': () => [NaN, Infinity],
  '`bigint`': () => 5n,
  '`bigint` above 2⁵³': () => 2n ** 64n,
  'text with a lone surrogate': () => cut,
  'such text as a key': () => ({ [cut]: 1 }),
  'such text as a key of a `Map`': () => new Map([[cut, 1]]),
  '`Date`': () => new Date(0),
  'an invalid `Date`': () => new Date(NaN),
  'a value of `Temporal`': () => Temporal.PlainDate.from('2020-02-29'),
  '`URL`': () => new URL('nats://a'),
  '`RegExp`': () => /a+/g,
  '`Set`': () => new Set([1]),
  '`Map`': () => new Map([['a', 1]]),
  '`Map` with numbers as keys': () => new Map([[7, 1]]),
  '`Map` with objects as keys': () => new Map([[{}, 1]]),
  '`Buffer`': () => Buffer.of(1, 2),
  '`Uint8Array`': () => Uint8Array.of(1, 2),
  'another typed array': () => Float32Array.of(0.5),
  '`ArrayBuffer`': () => Uint8Array.of(1, 2).buffer,
  '`DataView`': () => new DataView(Uint8Array.of(1, 2).buffer),
  'an array with fields': () => Object.defineProperty([1], 'count', { value: 1 }),
  'a match of a `RegExp`': () => /(?<id>\d)/.exec('a1'),
  '`Headers`': () => new Headers({ a: 'b' }),
  '`Response`': () => new Response(null, { status: 201 }),
  'an error': () => errorWith({ code: 7 }),
  'an error with fields that JSON lacks': () =>
    errorWith({
      all: [new Date(0), new URL('nats://a'), new Set([5n]), new Map([[1, NaN]]), Buffer.of(1)],
      headers: new Headers({ a: 'b' }),
    }),
  'an object with a getter': () => ({
    get a() {
      return 1;
    },
  }),
  'an instance with `toJSON`': () => new Money(),
  'an instance with `toJSON` and `valueOf`': () => new Decimal(),
  'another instance': () => new Host(),
  'a function': () => () => 1,
  'a symbol': () => [Symbol('a')],
  'a cycle': cycle,
  'a promise': () => Promise.resolve(1),
};
