/** The values that were put into the store of 0.4.0. */
import { createHash } from 'node:crypto';

export const DAY_MS = 86_400_000;
/** The longest that a cleanup or a vote can take. */
export const YEAR_MS = 365 * DAY_MS;
/** How many steps the workflow `long` has saved: more than a task of format 3 could keep. */
export const PARTS = 1_100;

/** Some of these look like the product's own stored forms. */
export const VALUES = [
  ...[
    '123',
    '{"a":1}',
    '',
    -7.25,
    false,
    null,
    [],
    { 'a b': ['grüß 👋'] },
    { hash: 'x', bytes: 1, text: '' },
  ],
  JSON.parse('{"__proto__":1,"constructor":2}'),
];

/** A text of exactly this many bytes. By default it is a large value. */
export function large(tag, bytes = 300_000) {
  const unit = `<${tag} grüß 👋>`;
  const text = unit.repeat(Math.floor(bytes / Buffer.byteLength(unit)));
  return text + '.'.repeat(bytes - Buffer.byteLength(text));
}

/** The hash in the preview of a large value. `expected.json` has it in place of any long value. */
export function hashOf(value) {
  return createHash('sha256').update(JSON.stringify(value)).digest('base64url');
}

export class Declined extends Error {
  name = 'Declined';
}

/** What must survive of a stored error, as JSON. */
export function errorShown(error) {
  const { name, message, code, status, cause } = error;
  return [error instanceof Declined, name, message, code, status, cause instanceof TypeError, cause?.message];
}

/** `errorShown` of the error that steps threw or returned, and that a machine holds. */
export const DECLINED = [true, 'Declined', 'declined when made', 'DECLINED', 402, true, 'no card'];
