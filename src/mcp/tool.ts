/** What a tool is: what a model reads of it, what it may be given, and what it does. */
import type { ToolAnnotations } from '@modelcontextprotocol/server';
import { shapeOf, type JsonSchema, type Shape } from '../wire/naming.ts';
import type { Static, TSchema } from '../wire/schema.ts';
import type { AnswerTo, ApiVerb } from '../wire/verbs.ts';

/** Asks the leader in the name of whom the server serves. `person`: who votes. Throws what `Caller.ask` throws. */
export type Ask = <V extends ApiVerb>(
  verb: V,
  body: object,
  options?: { readonly person?: string },
) => Promise<AnswerTo<V>>;

/** Where the tools of one server work. */
export interface Desk {
  readonly ask: Ask;
  /** Who proposes. */
  readonly proposer: string;
  /** The fleet's idempotency key for one that the model has chosen. */
  readonly keyOf: (key: string) => string;
}

/** What only a person can agree to. */
export interface Question {
  /** Their answer counts for this alone. */
  readonly about: string;
  readonly text: string;
}

interface Row<Given> {
  readonly name: string;
  readonly description: string;
  readonly hints: ToolAnnotations;
  /** `signal`: nobody waits for the answer any more. */
  readonly run: (desk: Desk, given: Given, signal: AbortSignal) => Promise<object>;
}

/** Null: no person needs to agree. */
type Questioning<Given> = (desk: Desk, given: Given) => Promise<Question | null>;

export interface Tool extends Row<unknown> {
  readonly question: Questioning<unknown>;
  readonly takes: JsonSchema;
  readonly gives: JsonSchema;
}

/** `says`: what its fields mean, for the model. Both sides of the tool have their names in snake_case. */
export function toolOf<Takes extends TSchema>({
  takes,
  says,
  gives,
  question = () => Promise.resolve(null),
  run,
  ...row
}: Row<Static<Takes>> & {
  readonly takes: Takes;
  readonly says: Readonly<Record<string, string>>;
  readonly gives: Shape;
  readonly question?: Questioning<Static<Takes>>;
}): Tool {
  const fields = Object.entries(says).map(([name, description]) => [name, { description }] as const);
  const taken = shapeOf(takes, new Map([[takes, Object.fromEntries(fields)]]));
  const read = (given: unknown): Static<Takes> => taken.inward(given) as Static<Takes>;
  return {
    ...row,
    takes: taken.schema,
    gives: gives.schema,
    question: (desk, given) => question(desk, read(given)),
    run: async (desk, given, signal) => gives.outward(await run(desk, read(given), signal)) as object,
  };
}

/** Some fields of a schema, in this order. Unlike `Type.Pick` it makes no copies: differences find a schema by its identity. */
export function pick<T, Name extends keyof T>(fields: T, ...names: readonly Name[]): Pick<T, Name> {
  return Object.fromEntries(names.map((name) => [name, fields[name]])) as Pick<T, Name>;
}
