/** The ledger format that a client's request needs for its type marks (`src/wire/encoding/marked-text.ts`). */
import type { DecisionContext, Refusal } from '../../../domain/base/decision.ts';
import { formatFor } from '../../../domain/base/format-table.ts';
import { requireFormat } from '../../../domain/formats/format.ts';

/** A task or a message as it was sent. */
interface Holder {
  readonly typeMarks?: string;
  readonly orStart?: Holder;
}

export function bringsTypeMarks(holder: Holder | undefined): boolean {
  return (holder?.typeMarks ?? holder?.orStart?.typeMarks) !== undefined;
}

/** The refusal names the field, as that of an older leader does. The sender then knows that it may send the JSON alone. */
export function requireTypeMarks(context: DecisionContext, isNeeded: boolean): Refusal | null {
  return isNeeded ? requireFormat(context, formatFor.typeMarks, 'typeMarks') : null;
}
