/** Turns the filter of a request into the one that tasks are tested against. */
import { ConclaveError, invalidField } from '../../../domain/base/errors.ts';
import { formatFor } from '../../../domain/base/format-table.ts';
import { coldGroupsOf } from '../../../domain/census/census.ts';
import { withTimes, type Resolved, type TaskChoice } from '../../../domain/tasks/filters.ts';
import { conditionsOf } from '../../../domain/tasks/where.ts';
import { currentAnnouncement } from '../../../domain/types/known-types.ts';
import { unknownText } from '../../../wire/validation/unknown-name.ts';
import type { Catalog } from './catalog.ts';

/** `now` is ledger time. The field `by` of a count must be indexed like those of `where`. Throws `INVALID` or `CONFLICT`. */
export function resolveFilter<Choice extends TaskChoice & { readonly by?: string | undefined }>(
  { state, fields }: Catalog,
  choice: Choice,
  now: number,
): Resolved<Choice> {
  const { where, unindexed, ...others } = choice;
  const { type, by } = choice;
  const timed = withTimes(others, now) as Resolved<Choice>;
  const asking = (['where', 'unindexed', 'by'] as const).find((name) => choice[name] !== undefined);
  if (asking === undefined) return timed;
  if (type === undefined) throw invalidField(asking, 'needs a type');
  if (state.format < formatFor.indexes)
    throw new ConclaveError(
      'CONFLICT',
      `${asking} needs ledger format ${formatFor.indexes}, and the fleet is at ${state.format}: upgrade the electable agents`,
    );
  // The fleet forgets the announcement of a version that no agent has, so the fields of stored tasks count too.
  const announced =
    state.types.get(type)?.announcements.flatMap(({ definition }) => definition.index ?? []) ?? [];
  const cold = coldGroupsOf(state, type).flatMap(({ shape }) => shape.index?.fields ?? []);
  const known = [...new Set([...announced, ...fields.fieldsOf(type), ...cold])];
  if (known.length === 0)
    throw invalidField(asking, `needs an index, and the type ${type} has declared none`);
  const conditions = where === undefined ? [] : conditionsOf(where, now);
  const needed = [...conditions.map(({ field }) => field), ...(by === undefined ? [] : [by])];
  const unknown = needed.find((field) => !known.includes(field));
  if (unknown !== undefined)
    throw invalidField(unknown === by ? 'by' : 'where', `${unknown} ${unknownText(unknown, known)}`);
  const { version, index = [] } = currentAnnouncement(state, type)?.definition ?? {};
  if (unindexed !== true) return { ...timed, where: { conditions, fields: needed, version } };
  if (needed.length > 0)
    throw invalidField('unindexed', 'cannot be combined with where or by, which such a task never matches');
  return { ...timed, unindexed: { fields: index, version } };
}
