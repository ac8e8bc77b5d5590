/**
 * Only a schema's input is stored, and each attempt validates it again. So what a default function has returned is saved in a record of its
 * own, and replaces what the function returns in later attempts. The owner stores that record before the first side effect.
 */
import { recordKinds } from '../domain/workflows/step-kinds.ts';
import { codecFor, type PackedValue, type TemporalOption } from './codec.ts';
import type { PackedCodec } from './contract.ts';
import { filledIn, isSame, varyingAmong, withValueAt } from './filled-values.ts';
import type { StandardSchema } from './standard-schema.ts';

/** The name of the record of a payload, call or event. That of a step or wait has the step's name before it. */
export const FILLED_RECORD = '(filled)';

interface DefaultsSite {
  /** The value of the record that an earlier attempt has stored. */
  readonly stored: () => unknown;
  /** `now` is ledger time. */
  readonly attempt: { now(): number; warn(text: string): void };
  readonly temporal?: TemporalOption;
}

/** By the value's key and the path within it. */
type Kept = Readonly<Record<string, PackedValue>>;

export interface FilledRecord {
  readonly name: string;
  readonly kind: string;
  readonly value: Kept;
}

export class KeptDefaults {
  readonly #site: DefaultsSite;
  /** What this attempt has used, whether it is stored or not. */
  #used: Record<string, PackedValue> | undefined;
  #hasNew = false;

  constructor(site: DefaultsSite) {
    this.#site = site;
  }

  /** The output of `validate`, which runs the schema on `input` and may be called again. `key` tells the values of one record apart. */
  receive<Output>(
    key: string | number,
    schema: StandardSchema | null | undefined,
    input: unknown,
    validate: () => Promise<Output>,
  ): Promise<Output> {
    if (schema === null || schema === undefined) return validate();
    return validate().then(async (output) => {
      const filled = filledIn(input, output);
      if (filled.length === 0) return output;
      const stored = (this.#site.stored() ?? {}) as Kept;
      const codec = codecFor({ values: 'exact', temporal: this.#site.temporal }, 'payload');
      const placeOf = (path: readonly unknown[]): string => [key, ...path].join('.');
      let result: unknown = output;
      const unstored = filled.filter(({ path }) => {
        const kept = stored[placeOf(path)];
        if (kept === undefined) return true;
        (this.#used ??= {})[placeOf(path)] = kept;
        result = withValueAt(result, path, codec.read(structuredClone(kept), 'default'));
        return false;
      });
      for (const { path, value } of await varyingAmong(unstored, schema, {
        validate,
        now: () => this.#site.attempt.now(),
      }))
        this.#keep(placeOf(path), value, codec);
      return result as Output;
    });
  }

  /** The record to store, if `receive` has found new values since the last call. */
  takeRecord(name = FILLED_RECORD): FilledRecord | undefined {
    const value = this.#hasNew ? this.#used : undefined;
    this.#used = undefined;
    this.#hasNew = false;
    return value && { name, kind: recordKinds.part, value };
  }

  #keep(place: string, value: unknown, codec: PackedCodec): void {
    try {
      const { json, marks } = codec.write(value, place);
      if (!isSame(codec.read(structuredClone({ json, marks }), place), value))
        throw new Error('it loses its class');
      (this.#used ??= {})[place] = marks === undefined ? { json } : { json, marks };
      this.#hasNew = true;
    } catch {
      this.#site.attempt.warn(
        `a schema fills in ${place} with a value that cannot be stored, and may differ in the next attempt; let its default be plain data`,
      );
    }
  }
}
