/** The error for a request that needs this release, while a leader of the previous one leads. That leader says only in words that a field is unknown. */
import { ConclaveError } from '../domain/base/errors.ts';
import type { NewerField } from '../wire/operations.ts';

/** The `CONFLICT` that replaces the leader's rejection of one of these fields as unknown. Null for any other error. */
export function upgradeErrorFor(newerFields: readonly NewerField[], error: unknown): ConclaveError | null {
  if (!(error instanceof ConclaveError)) return null;
  const unknown = error.fields.filter(({ message }) => message.startsWith('is unknown'));
  const rejected = newerFields.find(({ field }) =>
    unknown.some((each) => `.${each.field}`.endsWith(`.${field}`)),
  );
  if (rejected === undefined) return null;
  return new ConclaveError(
    'CONFLICT',
    `${rejected.feature} is not supported by the leader, which runs an older release: upgrade the electable agents`,
    { cause: error },
  );
}
