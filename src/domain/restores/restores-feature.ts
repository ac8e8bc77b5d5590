/** Records each restore once. The mark stays on the ledger's stream, so every later leader finds it again. */
import { truncated } from '../../lib/cut-text.ts';
import type { DecisionContext } from '../base/decision.ts';
import type { Feature } from '../base/feature.ts';
import { formatFor } from '../base/format-table.ts';
import { valueBytes } from '../base/value-bytes.ts';
import { requireFormat } from '../formats/format.ts';
import { RESTORES_MAX, type RestoreMark } from './restores-model.ts';

/** Anyone who may configure the stream can edit its mark, and a long text would not fit into an entry. */
const TEXT_MAX = 255;

/**
 * Like any request for a new feature, this raises the format as soon as every electable member allows it. Until then it does nothing,
 * so call it again.
 */
export function decideRestore(context: DecisionContext, mark: RestoreMark): void {
  const id = truncated(mark.id, TEXT_MAX);
  if (context.state.restores.some((each) => each.id === id)) return;
  if (requireFormat(context, formatFor.restores, 'the record of a restore') !== null) return;
  const fields = { id, restoredAt: mark.at, backupAt: mark.backupAt, by: truncated(mark.by, TEXT_MAX) };
  context.mayBreak?.(valueBytes(fields));
  context.emit({ type: 'fleet.restored', ...fields });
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
