/** The key that stores, which changes once all live members put another first in their lists. */
import { refused, type DecisionContext, type Refusal } from '../base/decision.ts';
import type { LedgerEvent } from '../base/events.ts';
import type { Feature } from '../base/feature.ts';
import { formatFor } from '../base/format-table.ts';
import { KEYS_MAX, UNSEALED } from '../base/key-ids.ts';
import { isPresent, type FleetState, type Member } from '../base/state.ts';
import { requireFormat } from '../formats/format.ts';
import { eraseDropped } from '../retention/erasure-feature.ts';

/** The ids in a member's list, or null if its process has not been heard. */
export type KeyIdsOf = (member: Member) => readonly string[] | null;

/** A new fleet is sealed from its first entry on, with the first key of its first leader. */
export function firstKeyOf(state: FleetState, ownKey: string): string {
  return state.sequence === 0 ? ownKey : state.storingKey;
}

/** What a term-start adds, after the events of the format. */
export function firstKeyEvents(state: FleetState, ownKey: string): LedgerEvent[] {
  const id = firstKeyOf(state, ownKey);
  return id === state.storingKey ? [] : [{ type: 'encryption.keyChanged', id }];
}

/** The live members, apart from the leader, that do not put this key first. */
export function membersWithout(state: FleetState, key: string, keyIdsOf: KeyIdsOf): Member[] {
  return [...state.members.values()].filter(
    (member) => isPresent(member) && member.id !== state.leader?.id && keyIdsOf(member)?.[0] !== key,
  );
}

/** Changes the key that stores to the leader's first, unless a live member has another first, or the format cannot be raised. */
export function decideStoringKey(context: DecisionContext, ownKey: string, keyIdsOf: KeyIdsOf): void {
  if (ownKey === context.state.storingKey || membersWithout(context.state, ownKey, keyIdsOf).length > 0)
    return;
  context.mayBreak?.();
  if (requireFormat(context, formatFor.sealing, 'sealing') === null)
    context.emit({ type: 'encryption.keyChanged', id: ownKey });
}

/** `lastValue` is the end of the value stream, which may have messages that the ledger does not know. */
export function decideRewrite(context: DecisionContext, ownKey: string, lastValue: number): Refusal | null {
  const { storingKey, valueStream } = context.state;
  if (ownKey !== storingKey)
    return refused(
      'CONFLICT',
      `the leader puts ${ownKey} first, and the fleet still stores with ${storingKey}: see \`conclave encryption status\``,
    );
  const refusal = requireFormat(context, formatFor.sealing, 'a rewrite');
  const valuesUpTo = Math.max(valueStream?.last ?? 0, lastValue);
  if (refusal === null) context.emit({ type: 'encryption.rewriteRequested', valuesUpTo, ...context.asked });
  return refusal;
}

/** The message up to which a rewrite wants the value stream compacted, or 0. */
export function valuesToRewrite({ rewrite, valueStream }: FleetState): number {
  return rewrite !== null && rewrite.stream === valueStream?.id ? rewrite.valuesUpTo : 0;
}

export const encryptionFeature: Feature<'encryption'> = {
  apply: {
    'encryption.keyChanged': (state, { id }) => {
      const { formerKeys, storingKey, at, sequence } = state;
      formerKeys.delete(id);
      state.storingKey = id;
      if (sequence === 1) return;
      formerKeys.set(storingKey, { id: storingKey, until: at });
      const [oldest = UNSEALED] = formerKeys.keys();
      if (formerKeys.size > KEYS_MAX) formerKeys.delete(oldest);
      // The rounds of erasure replace all that the former key has sealed.
      eraseDropped(state);
    },
    'encryption.rewriteRequested': (state, { valuesUpTo }) => {
      state.rewrite = { sequence: state.sequence, stream: state.valueStream?.id ?? null, valuesUpTo };
    },
  },
  checkState: ({ storingKey, formerKeys, format }, check) => {
    check(storingKey === UNSEALED || format >= formatFor.sealing, 'a key stores in a format without sealing');
    check(!formerKeys.has(storingKey), 'the key that stores is a former key');
  },
};
