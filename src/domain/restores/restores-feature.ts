/** Records each restore once. The mark stays on the ledger's stream, so every later leader finds it again. */
import { truncated } from '../../lib/cut-text.ts';
import type { EventOf } from '../base/events.ts';
import type { Feature } from '../base/feature.ts';
import { RESTORES_MAX, type RestoreMark, type RestoreState } from './restores-model.ts';

/** Anyone who may configure the stream can edit its mark, and a long text would not fit into an entry. */
const TEXT_MAX = 255;

/** The event that records this restore, or null if the state has it already. */
export function restoreEventOf(
  { restores }: RestoreState,
  mark: RestoreMark,
): EventOf<'fleet.restored'> | null {
  const id = truncated(mark.id, TEXT_MAX);
  if (restores.some((each) => each.id === id)) return null;
  return {
    type: 'fleet.restored',
    id,
    restoredAt: mark.at,
    backupAt: mark.backupAt,
    by: truncated(mark.by, TEXT_MAX),
  };
}

export const restoresFeature: Feature<'restores'> = {
  apply: {
    'fleet.restored': (state, { id, restoredAt, backupAt, by }) => {
      const { sequence, at, restores } = state;
      state.restores = [...restores.slice(1 - RESTORES_MAX), { sequence, at, id, restoredAt, backupAt, by }];
    },
  },
  checkState: ({ restores }, check) => {
    check(new Set(restores.map(({ id }) => id)).size === restores.length, 'a restore is recorded twice');
  },
};
