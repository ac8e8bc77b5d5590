/**
 * The digest of a task with an idempotency key covers a small payload by its value, and a large one by its hash. A small payload that was
 * uploaded only because its list was long must get the digest that it gets alone. So its text is kept for as long as its upload.
 */
import type { JsonText, UploadedValue } from '../../../domain/base/stored-value.ts';

export const uploadedTexts = new WeakMap<UploadedValue, JsonText>();

/** For an upload with marks: the hash of its JSON alone. */
export const jsonHashes = new WeakMap<UploadedValue, string>();

/** What stands for an upload in the digest of a key. The same JSON is the same request, with or without marks. */
export function hashForKey(value: UploadedValue): string {
  return jsonHashes.get(value) ?? value.hash;
}
