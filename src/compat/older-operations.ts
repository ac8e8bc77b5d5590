/** The errors for a leader that is too old for a request. They follow from the operation's row in `src/wire/operations.ts`. */
import { ConclaveError, problem, type Problem } from '../domain/base/errors.ts';
import { firstReleaseOf, newerFieldsOf, subjectOf, type OperationName } from '../wire/operations.ts';
import { needsUpgrade, rejectsField, unknownFieldsIn } from './older-versions.ts';

/** The `CONFLICT` that replaces an older leader's rejection of the operation, or of one of its newer fields. Null for any other error. */
export function upgradeErrorFor(operation: OperationName, error: unknown): ConclaveError | null {
  const unknown = unknownFieldsIn(error);
  const rejected = newerFieldsOf(operation).find(({ field, isNested = false }) =>
    isNested ? rejectsField(error, field) : unknown.includes(field),
  );
  return rejected === undefined ? null : needsUpgrade(rejected.feature, error);
}

/** Tells such a `CONFLICT` from one that the leader has sent. */
export function isUpgradeError(error: unknown): boolean {
  return (
    error instanceof ConclaveError && error.code === 'CONFLICT' && unknownFieldsIn(error.cause).length > 0
  );
}

/** Whether release 0.2.0 lacks the operation's subject. Its leaders and its permission files are the oldest that are supported. */
export function hasNewerSubject(operation: OperationName): boolean {
  return !['0.1.0', '0.2.0'].includes(firstReleaseOf(subjectOf(operation)));
}

/** For a fleet that has a leader, but no subscriber on such a subject. */
export function unservedSubject(operation: OperationName, subject: string, fleet: string): Problem {
  return problem(
    'CONFLICT',
    `the leader does not serve ${subject}: upgrade all electable agents of fleet ${fleet} to release ${firstReleaseOf(subjectOf(operation))}, and let their NATS permissions subscribe to that subject`,
  );
}
