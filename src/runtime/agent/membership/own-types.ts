/** An agent's announcement of each of its types. Its joins name them by their digests, and carry those that the leader asks for. */
import { sumOf } from '../../../lib/sum.ts';
import { ConclaveError } from '../../../domain/base/errors.ts';
import { METHODS_MAX, type AnnouncedType } from '../../../domain/types/announced-type.ts';
import { digestOfValue } from '../../../wire/encoding/digest.ts';
import { plain } from '../../../wire/encoding/plain.ts';

export class OwnTypes {
  /** The header of a join, or null if the agent announces nothing. */
  readonly header: string | null;
  readonly #types: readonly AnnouncedType[];
  readonly #handlers: readonly AnnouncedType[];

  /** A task that has not begun gets the agent's highest handler, so that one stands for the type. */
  constructor(handlers: readonly AnnouncedType[]) {
    this.#handlers = handlers;
    const highest = handlers.filter(
      (each) => !handlers.some(({ type, version }) => type === each.type && version > each.version),
    );
    this.#types = highest.map((each) => {
      const lowerVersions = handlers
        .filter(({ type, version }) => type === each.type && version < each.version)
        .map(({ version }) => version)
        .sort((a, b) => a - b);
      return sendable({ ...each, ...(lowerVersions.length > 0 && { lowerVersions }) });
    });
    const digests = this.#types.map((each): [string, string] => [each.type, digestOfValue(each)]);
    this.header = digests.length === 0 ? null : new URLSearchParams(digests).toString();
  }

  /** The same types without their indexes, and so under other digests. Null if none of those that are wanted has one. */
  withoutIndexes(wanted: readonly string[]): OwnTypes | null {
    if (!this.#types.some(({ type, index }) => index !== undefined && wanted.includes(type))) return null;
    return new OwnTypes(this.#handlers.map(({ index: _, ...others }) => others));
  }

  /** The announcements of these types. The largest schemas are left out until the rest fits into `bytesMax`. */
  select(wanted: readonly string[], bytesMax: number): AnnouncedType[] {
    const sized = this.#types
      .filter(({ type }) => wanted.includes(type))
      .map((each) => ({ each, bytes: bytesOf(each) }));
    let excess = sumOf(sized, ({ bytes }) => bytes) - bytesMax;
    return sized
      .sort((a, b) => b.bytes - a.bytes)
      .map(({ each, bytes }) => {
        if (excess <= 0 || each.schemas === undefined) return each;
        const lean = withoutSchemas(each);
        excess -= bytes - bytesOf(lean);
        return lean;
      });
  }
}

function bytesOf(announced: AnnouncedType): number {
  return Buffer.byteLength(JSON.stringify(announced));
}

function withoutSchemas({ schemas: _, ...announced }: AnnouncedType): AnnouncedType {
  return { ...announced, areSchemasLeftOut: true };
}

/** Nothing in a definition may keep its agent from joining. */
function sendable({ defaults, schemas, methods, ...others }: AnnouncedType): AnnouncedType {
  const announced = {
    ...others,
    ...(defaults !== undefined && { defaults: copyOf(defaults) ?? ('computed' as const) }),
    ...(methods !== undefined && { methods: methods.slice(0, METHODS_MAX) }),
  };
  if (schemas === undefined) return announced;
  const copy = copyOf(schemas);
  return copy === null ? withoutSchemas(announced) : { ...announced, schemas: copy };
}

/** Null if the value cannot be sent. */
function copyOf<Value>(value: Value): Value | null {
  try {
    return plain(value) as Value;
  } catch (error) {
    if (error instanceof ConclaveError) return null;
    throw error;
  }
}
