/** What `conclave encryption status` shows: the leader's view of the keys, together with what the streams hold. */
import { UNSEALED } from '../../domain/base/key-ids.ts';
import { counted } from '../../lib/counted.ts';
import { namesAndRest } from '../../lib/name-list.ts';
import type { EncryptionView } from '../../wire/messages/encryption.ts';
import { ago, tableOf } from '../output/output.ts';
import type { Printable } from '../output/styled.ts';
import type { StoredCounts, StoredKeys } from './stored-keys.ts';

type KeyView = EncryptionView['keys'][number];

export interface KeyStatus extends Omit<EncryptionView, 'keys'> {
  readonly keys: readonly (KeyView & StoredCounts & { readonly use: 'stores' | 'in use' | 'unused' })[];
  /** As in `StoredKeys`. While there are any, no key is called unused. */
  readonly unknown: number;
}

/** A client that has sent a request this recently is taken to be still there. */
const RECENT_MS = 60_000;

export function keyStatus(view: EncryptionView, { byKey, unknown }: StoredKeys, now: number): KeyStatus {
  const known = new Map(view.keys.map((each) => [each.id, each]));
  const keys = [...new Set([...known.keys(), ...byKey.keys()])].map((id) => {
    const key = known.get(id) ?? { id, first: 0, listed: 0, storedUntil: null, receivedAt: null };
    const isUsed =
      byKey.has(id) || unknown > 0 || key.first > 0 || now - (key.receivedAt ?? -Infinity) < RECENT_MS;
    const use = id === view.storingKey ? 'stores' : isUsed ? 'in use' : 'unused';
    return { ...key, entries: 0, snapshots: 0, values: 0, ...byKey.get(id), use } as const;
  });
  return { ...view, keys, unknown };
}

export function keyStatusText({ keys, members, storingKey, change, unknown }: KeyStatus): Printable {
  const when = (at: number | null): string | null => (at === null ? null : ago(at));
  const titles = [
    'key',
    'use',
    'first on',
    'listed on',
    'last message',
    'stored until',
    'entries',
    'snapshots',
    'values',
  ];
  const rows = keys.map((key) => [
    key.id,
    key.use,
    `${key.first} of ${members}`,
    `${key.listed} of ${members}`,
    when(key.receivedAt),
    when(key.storedUntil),
    key.entries,
    key.snapshots,
    key.values,
  ]);
  const notes = [
    storingKey === UNSEALED && 'Stored data is not sealed.',
    change !== undefined && changeText(change),
    unknown > 0 &&
      `No key counts as unused, because the key of ${counted(unknown, 'stored item')} cannot be read.`,
  ];
  return [tableOf(titles, rows), ...notes.filter((note) => note !== false)];
}

function changeText({ to, waitsFor, waitsForTotal }: NonNullable<EncryptionView['change']>): string {
  return waitsForTotal > 0
    ? `${to} will store once these agents put it first: ${namesAndRest(waitsFor, waitsForTotal)}`
    : `${to} will store once the ledger's format can be raised: see formatMax`;
}
