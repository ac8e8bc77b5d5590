/** Finds the types of a `receive` that its schema rules out, which are most likely misspelt. */
import { isRecord } from '../../../domain/base/fields.ts';
import type { StandardSchema } from '../../../values/standard-schema.ts';
import type { Journal } from '../journal/journal.ts';
import { needsCorrection } from '../journal/names.ts';
import type { Operation } from '../journal/operation.ts';

/** Types may be computed, so only this many answers are kept for one schema. */
const KNOWN_MAX = 1_000;
const known = new WeakMap<StandardSchema, Map<string, Promise<boolean>>>();

/** Refuses a wait that no message could end. Never rejects. */
export async function checkTypes(
  journal: Journal,
  operation: Operation,
  types: readonly string[],
  schema: StandardSchema,
): Promise<void> {
  const answers = known.get(schema) ?? new Map<string, Promise<boolean>>();
  known.set(schema, answers);
  const ruledOut: string[] = [];
  for (const type of types) {
    const answer = answers.get(type) ?? isRuledOut(schema, type);
    if (answers.size < KNOWN_MAX) answers.set(type, answer);
    if (await answer) ruledOut.push(type);
  }
  if (ruledOut.length === 0) return;
  const mistake = `receive ${operation.name} waits for the type ${ruledOut.join(' or ')}, which its schema does not allow; check the spelling`;
  if (ruledOut.length < types.length) journal.attempt.warn(mistake);
  else void journal.fail(needsCorrection(mistake), operation);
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
