/** What a model or a tool has returned, as a step's result: dates, bytes and errors come back as they were. */
import type { Serialized } from '../machines/stored.ts';
import { serialize, deserialize } from '../machines/values.ts';
import type { ErrorClass } from '../sdk/steps/steps.ts';

const serializer = { referenceIn: () => undefined, losesClass: () => undefined };

export function stored(value: unknown, field: string): Serialized {
  return serialize(value, field, serializer, []);
}

export function loaded(result: unknown, field: string, errors: readonly ErrorClass[] = []): unknown {
  return deserialize(result as Serialized, field, {
    referenceTo: (json) => json,
    revived: (address) => address,
    errors,
  });
}

/** The SDK recognises its errors by symbols, which a stored error has lost. */
export function withMarks<Thrown>(error: Thrown): Thrown {
  if (!(error instanceof Error) || !error.name.startsWith('AI_')) return error;
  const marks = ['vercel.ai.error', `vercel.ai.error.${error.name}`].map(
    (mark) => [Symbol.for(mark), true] as const,
  );
  return Object.assign(error, Object.fromEntries(marks));
}
