/** What a model or a tool has returned, as a step's result: dates, bytes and errors come back as they were. */
import type { Serialized } from '../machines/stored.ts';
import { serialize } from '../machines/values.ts';
import { withoutActors, deserialize } from '../machines/deserialize.ts';
import type { ErrorClass } from '../sdk/steps/steps.ts';

const serializer = { referenceIn: () => undefined, losesClass: () => undefined, prefersJson: true } as const;

export function stored(value: unknown, field: string): Serialized {
  return serialize(value, field, serializer, []);
}

export function loaded(result: unknown, field: string, errors: readonly ErrorClass[] = []): unknown {
  return deserialize(result as Serialized, field, withoutActors(errors));
}

/** The SDK recognises its errors by symbols, which an error that release 0.4.0 has stored lacks. */
export function withMarks<Thrown>(error: Thrown): Thrown {
  if (!(error instanceof Error) || !error.name.startsWith('AI_')) return error;
  const marks = ['vercel.ai.error', `vercel.ai.error.${error.name}`].map(
    (mark) => [Symbol.for(mark), true] as const,
  );
  return Object.assign(error, Object.fromEntries(marks));
}
