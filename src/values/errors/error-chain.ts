/** The errors behind an error. */
import { isRecord } from '../../domain/base/fields.ts';

/** Bounds the search through causes. */
export const CAUSES_MAX = 100;

/** A thrown value with its causes, including the members of an `AggregateError`. */
export function chainOf(thrown: unknown): Set<unknown> {
  const chain = new Set([thrown]);
  for (const each of chain) {
    if (chain.size > CAUSES_MAX) break;
    for (const cause of causesOf(each)) if (cause !== undefined) chain.add(cause);
  }
  return chain;
}

function causesOf(thrown: unknown): readonly unknown[] {
  try {
    if (!isRecord(thrown)) return [];
    const { cause, errors } = thrown;
    return Array.isArray(errors) ? [cause, ...(errors as readonly unknown[])] : [cause];
  } catch {
    // A getter or a proxy threw.
    return [];
  }
}

export interface ErrorParts {
  readonly cause: unknown;
  /** Those of a group, such as an `AggregateError`, or the two errors of a `SuppressedError`. */
  readonly members: readonly unknown[];
  readonly isSuppression: boolean;
}

/** The errors directly behind a thrown value. Never throws. */
export function partsOf(thrown: unknown): ErrorParts {
  const [cause, name, errors] = ['cause', 'name', 'errors'].map((each) => fieldOf(thrown, each));
  if (name === 'SuppressedError')
    return { cause, members: [fieldOf(thrown, 'error'), fieldOf(thrown, 'suppressed')], isSuppression: true };
  try {
    const listed = Array.isArray(errors) ? (errors as readonly unknown[]) : [];
    // Many clients list the details of a reply under the same name.
    const members = name === 'AggregateError' ? [...listed] : listed.filter((each) => each instanceof Error);
    return { cause, members, isSuppression: false };
  } catch {
    // A proxy threw.
    return { cause, members: [], isSuppression: false };
  }
}

/** The value at this path, or undefined. Reading a field can throw, through a getter or a proxy. */
export function fieldOf(thrown: unknown, ...path: readonly string[]): unknown {
  try {
    return path.reduce(
      (value, name) => (value as Readonly<Record<string, unknown>> | undefined)?.[name],
      thrown,
    );
  } catch {
    return undefined;
  }
}
