/** An earlier leader refuses a whole report for an option of a proposal that it does not know, so an agent must not report one. */
import { ConclaveError } from '../domain/base/errors.ts';
import { requirementOfRequests } from '../domain/base/proposal-fields.ts';
import type { Changes } from '../wire/messages/workflows.ts';

/** Throws `CONFLICT` if a vote or an approval in the changes has an option that the fleet cannot store. */
export function checkProposalOptions(
  { votes = [], children = [], starts = [] }: Changes,
  reachableFormat: number,
): void {
  const required = requirementOfRequests([
    ...votes.map(({ proposal }) => proposal),
    ...[...children, ...starts].flatMap(({ task }) => task.approval ?? []),
  ]);
  if (required !== null && required.format > reachableFormat)
    throw new ConclaveError(
      'CONFLICT',
      `${required.what} needs ledger format ${required.format}: upgrade every electable agent, and raise any formatMax`,
    );
}
