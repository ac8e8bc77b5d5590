/** The source of a configuration value, and errors that name it. */
import { ConclaveError, invalidFields } from '../../domain/base/errors.ts';
import type { KeyPath } from './keys.ts';

export type Source =
  | { readonly kind: 'default' }
  | { readonly kind: 'option'; readonly option: string }
  | { readonly kind: 'variable'; readonly variable: string }
  | { readonly kind: 'file'; readonly file: string; readonly line: number }
  | { readonly kind: 'context'; readonly context: string; readonly file: string };

export interface Given {
  readonly value: unknown;
  readonly source: Source;
}
export type Layer = ReadonlyMap<KeyPath, Given>;

export function sourceText(source: Source): string {
  switch (source.kind) {
    case 'default':
      return 'default';
    case 'option':
      return source.option;
    case 'variable':
      return source.variable;
    case 'file':
      return `${source.file}:${source.line}`;
    case 'context':
      return `context ${source.context}`;
  }
}

/** Runs `read`, adding `where` to any field error that it throws. */
export function located<T>(where: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof ConclaveError ? withPlace(error, () => where) : error;
  }
}

/** Adds each field's source, if it has one, to the error. */
export function withPlace(error: ConclaveError, placeOf: (field: string) => string | null): ConclaveError {
  if (error.fields.length === 0) return error;
  return invalidFields(
    error.fields.map(({ field, message }) => {
      const place = placeOf(field);
      return { field, message: place === null ? message : `${message} (${place})` };
    }),
    error,
  );
}
