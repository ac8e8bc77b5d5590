/** Decisions about announced types: storing what a joining agent announces, and removing a type. */
import { sumOf } from '../../lib/sum.ts';
import { accepted, refused, type DecisionContext, type Verdict } from '../base/decision.ts';
import { bytesInEntry } from '../base/sizes.ts';
import type { FleetState } from '../base/state.ts';
import { valueBytes } from '../base/value-bytes.ts';
import { findAnnouncement, hasHolders } from './known-types.ts';
import { SCHEMA_BYTES_MAX, TYPE_SCHEMA_BYTES_MAX, type Announcement } from './types-model.ts';

/** Stores those that the fleet lacks. The event of their member must come next, since any other may drop what nobody holds. */
export function storeAnnouncements(context: DecisionContext, announcements: readonly Announcement[]): void {
  const { state } = context;
  let bytesLeft: number | undefined;
  for (const { digest, definition, schemas } of announcements) {
    const { type: id } = definition;
    if (findAnnouncement(state, { type: id, digest }) !== undefined) continue;
    const event = { type: 'type.announced', id, digest, definition } as const;
    context.mayBreak?.(bytesInEntry.event + valueBytes(event) + valueBytes(schemas));
    if (schemas === undefined) {
      context.emit(event);
      continue;
    }
    bytesLeft ??= SCHEMA_BYTES_MAX - schemaBytesIn(state);
    const bytes = valueBytes(schemas);
    const fits = bytes <= Math.min(TYPE_SCHEMA_BYTES_MAX, bytesLeft);
    if (fits) bytesLeft -= bytes;
    context.emit(
      fits ? { ...event, schemas } : { ...event, definition: { ...definition, areSchemasLeftOut: true } },
    );
  }
}

function schemaBytesIn({ types }: FleetState): number {
  return sumOf([...types.values()], ({ announcements }) =>
    sumOf(announcements, ({ schemas }) => valueBytes(schemas)),
  );
}

/** The type's tasks stay. Those submitted from now on get no defaults until an agent announces the type again. */
export function decideRemoveType(context: DecisionContext, type: string): Verdict<null> {
  const known = context.state.types.get(type);
  if (known === undefined) return refused('NOT_FOUND', `no agent has announced the type ${type}`);
  if (hasHolders(known))
    return refused('CONFLICT', `an agent still announces the type ${type}; stop it first`);
  context.emit({ type: 'type.removed', id: type, ...context.asked });
  return accepted(null);
}
