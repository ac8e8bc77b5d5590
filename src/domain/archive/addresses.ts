/** How requests name the records that may be in the archive. At most one live row has a given address. */
import { chainOf, type Brand, type TaskId } from '../base/ids.ts';
import type { FleetState } from '../base/state.ts';
import { keptSuccessorOf } from '../workflows/chains.ts';
import { nameKeyOf } from '../workflows/names.ts';
import type { ArchiveRow, TaskRow } from './rows.ts';
import type { Lookup } from '../base/missed-lookups.ts';
import { isCold } from '../base/cold-tasks.ts';

/** Index records hold hashes of these texts, so changing one needs a new ledger format. */
export type ArchiveAddress = Brand<string, 'ArchiveAddress'>;

export type { Lookup };

/** Every id of a chain leads to its latest task, which is the only one to be archived. So all of them have the same address. */
export function addressOfId(id: string): ArchiveAddress {
  return `id ${chainOf(id)}` as ArchiveAddress;
}

export function addressOfName(type: string, name: string): ArchiveAddress {
  return `name ${nameKeyOf(type, name)}` as ArchiveAddress;
}

export function addressOfKey(key: string): ArchiveAddress {
  return `key ${key}` as ArchiveAddress;
}

/** A repeated request asks for its answer by the ticket alone, and its key may have been archived since it got that ticket. */
export function addressOfTicket(ticket: string): ArchiveAddress {
  return `ticket ${ticket}` as ArchiveAddress;
}

export function addressOf(lookup: Lookup): ArchiveAddress {
  if ('id' in lookup) return addressOfId(lookup.id);
  return 'key' in lookup ? addressOfKey(lookup.key) : addressOfName(lookup.type, lookup.name);
}

/** Whether a block of this kind and type could have a row with the address. */
export function mayBeIn(
  { kind, type }: { readonly kind: string; readonly type: string },
  address: ArchiveAddress,
): boolean {
  if (address.startsWith('name ')) return kind !== 'key' && address.startsWith(addressOfName(type, ''));
  return address.startsWith('id ') === (kind !== 'key');
}

/** Whether the state has the record. The archive then has no live row with its address. */
export function isInMemory(state: FleetState, lookup: Lookup): boolean {
  if ('id' in lookup) {
    const id = lookup.id as TaskId;
    return !isCold(state, id) && (state.tasks.has(id) || keptSuccessorOf(state, id) !== undefined);
  }
  if ('key' in lookup) return state.keys.has(lookup.key);
  const record = state.names.get(nameKeyOf(lookup.type, lookup.name));
  return record !== undefined && !isCold(state, record.latest);
}

export function addressesOf(row: ArchiveRow): ArchiveAddress[] {
  if (row.kind === 'key')
    return [addressOfKey(row.key), ...(row.answer === undefined ? [] : [addressOfTicket(row.answer.ticket)])];
  const { id, type, named } = row;
  return named === undefined ? [addressOfId(id)] : [addressOfId(id), addressOfName(type, named.name)];
}

/** Whether the id is that of the run, or of an earlier task of its chain. An id that was never given out may have the same address. */
export function answersToId({ id: latest, first = latest }: TaskRow, id: string): boolean {
  return addressOfId(id) === addressOfId(latest) && first <= id && id <= latest;
}
