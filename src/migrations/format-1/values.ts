/** Values that release 0.1.0 stored as MessagePack, converted to what later releases store: JSON. */

/**
 * JSON text of a stored value. Bytes become a list of numbers and a date its ISO text, as they do when they are submitted today.
 * Unlike the validation of new input this never refuses: the value is already in the ledger.
 */
export function jsonText(stored: unknown): string {
  return JSON.stringify(stored ?? null, function (this: Record<string, unknown>, key, value: unknown) {
    // `value` has already been through `toJSON`, which a Buffer has.
    const original = this[key];
    return original instanceof Uint8Array ? Array.from(original) : value;
  });
}

export function jsonValue(stored: unknown): unknown {
  return JSON.parse(jsonText(stored));
}
