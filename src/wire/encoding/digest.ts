/** Digests that distinguish a retry from a different request with the same key. */
import { hash } from 'node:crypto';

export const DIGEST_LENGTH = 22;

export function digestOf(data: Uint8Array | string): string {
  return hash('sha256', data, 'base64url').slice(0, DIGEST_LENGTH);
}

/** Independent of the order of keys in objects, which may change when a client encodes the request again. */
export function digestOfValue(body: object): string {
  const ordered = JSON.stringify(body, (_, value: unknown) =>
    value === null || typeof value !== 'object' || Array.isArray(value)
      ? value
      : Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))),
  );
  return digestOf(ordered);
}
