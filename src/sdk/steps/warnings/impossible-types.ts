/** Warns of a `receive` for a type that its schema rules out, which is most likely misspelt and would wait for ever. */
import { isRecord } from '../../../domain/base/fields.ts';
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import type { StandardSchema } from '../../../values/standard-schema.ts';

/** Types may be computed, so only this many answers are kept for one schema. */
const KNOWN_MAX = 1_000;
const known = new WeakMap<StandardSchema, Map<string, Promise<boolean>>>();

/** Never rejects. */
export async function warnOfImpossibleTypes(
  attempt: WorkflowAttempt,
  name: string,
  types: readonly string[],
  schema: StandardSchema,
): Promise<void> {
  const answers = known.get(schema) ?? new Map<string, Promise<boolean>>();
  known.set(schema, answers);
  for (const type of types) {
    const answer = answers.get(type) ?? isRuledOut(schema, type);
    if (answers.size < KNOWN_MAX) answers.set(type, answer);
    if (await answer)
      attempt.warn(
        `receive ${name} waits for the type ${type}, which its schema does not allow; check the spelling`,
      );
  }
}

/** A schema cannot list its types. So it is given a message that has only this one, and must object to that very field. */
export async function isRuledOut(schema: StandardSchema, type: string | undefined): Promise<boolean> {
  try {
    return objectsToType((await schema['~standard'].validate({ type })).issues);
  } catch {
    // Its own code has tripped over the missing fields, which says nothing about the type.
    return false;
  }
}

function objectsToType(issues: unknown): boolean {
  if (!Array.isArray(issues)) return false;
  return issues.filter(isRecord).some(({ path, errors, unionErrors }) => {
    const [first] = Array.isArray(path) ? (path as unknown[]) : [];
    if (first !== undefined) return (isRecord(first) ? first['key'] : first) === 'type';
    // For a union without a discriminator, Zod lists the issues of each member.
    const members = errors ?? unionErrors;
    return (
      Array.isArray(members) &&
      members.every((each: unknown) => objectsToType(isRecord(each) ? each['issues'] : each))
    );
  });
}
