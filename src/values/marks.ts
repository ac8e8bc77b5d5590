/** The stored form of a value. */

export type Path = readonly (string | number)[];

/** Says what the JSON at a path stands for. See `serialize.ts`. */
export type Mark = readonly [
  path: Path,
  kind:
    | ('undefined' | 'number' | 'bigint' | 'string' | 'actor' | 'same' | 'instance' | 'primitive')
    | ('Date' | 'Map' | 'Set' | 'Error' | 'RegExp' | 'URL' | 'Buffer' | 'Uint8Array' | 'binary'),
  data?: unknown,
  /** Of an error: `instanceof` cannot give it its class. */
  needsListing?: true,
];

/** A value as JSON, with marks where it is more than that. */
export interface Serialized {
  readonly value: unknown;
  readonly marks?: readonly Mark[];
}
