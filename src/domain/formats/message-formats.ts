/** Applies the formats in the table of a message's fields to a fleet. Both functions raise the format if they can. */
import type { DecisionContext, Refusal } from '../base/decision.ts';
import { FORMAT_LATEST, type NamedFormat } from '../base/format-table.ts';
import { requirementOf, type Attachments } from '../base/message-fields.ts';
import { requireFormat } from './format.ts';

/** Refuses messages with a field that the fleet can neither store nor drop. */
export function requireFormatOfFields(
  context: DecisionContext,
  messages: readonly Attachments[],
): Refusal | null {
  const required = context.state.format >= FORMAT_LATEST ? null : requirementOf(messages);
  return required && requireFormat(context, required.format, required.what);
}

/** The `canStore` of `copiedFields`, for the routes on which a message enters the ledger. */
export function storableIn(context: DecisionContext): (format: NamedFormat) => boolean {
  return (format) => requireFormat(context, format, 'a field of a message') === null;
}
