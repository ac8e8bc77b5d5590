/** A leader before 0.8.0 does not know the fields of a panel, so an agent must not report them. */
import { ConclaveError } from '../domain/base/errors.ts';
import { formatFor } from '../domain/base/format-table.ts';
import type { Changes } from '../wire/messages/workflows.ts';

export function hasPanel({ votes = [], children = [], starts = [] }: Changes): boolean {
  return (
    votes.some(({ proposal }) => (proposal.panel ?? proposal.needs ?? proposal.choices) !== undefined) ||
    [...children, ...starts].some(({ task }) => (task.approval?.panel ?? task.approval?.needs) !== undefined)
  );
}

export function lacksPanels(): ConclaveError {
  return new ConclaveError(
    'CONFLICT',
    `a panel needs ledger format ${formatFor.panels}: upgrade every electable agent, and raise any formatMax`,
  );
}
