/** Records the result of a request under its key. */
import { keyBytes } from '../base/bytes.ts';
import type { RequestKey } from '../base/request-fields.ts';
import type { FleetState, Remembered } from '../base/state.ts';
import { addKey } from './key-lifetimes.ts';

export function remember(
  state: FleetState,
  { key, digest, expiresAt, isIdempotency }: RequestKey,
  what: Partial<Pick<Remembered, 'tasks' | 'proposal' | 'receipts'>>,
): void {
  const remembered: Remembered = { digest, expiresAt, tasks: [], proposal: null, ...what };
  if (isIdempotency === true && state.format >= 3) {
    addKey(state, key, remembered);
    return;
  }
  const store = isIdempotency === true ? state.keys : state.requests;
  const known = store.get(key);
  if (known !== undefined) state.bytes.kept -= keyBytes(key, known);
  state.bytes.kept += keyBytes(key, remembered);
  store.set(key, remembered);
}
