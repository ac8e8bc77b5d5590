/** Puts sealing between a process and its broker. Nothing else in the process handles a key. */
import { UNSEALED } from '../domain/base/key-ids.ts';
import type { Ports } from '../ports.ts';
import type { Subjects } from '../wire/subjects.ts';
import { Keyring } from './keys.ts';
import { SealedBus } from './sealed-bus.ts';
import { sealedLedger } from './sealed-ledger.ts';

export function sealPorts(
  { bus, ledger, clock }: Omit<Ports, 'random'>,
  subjects: Subjects,
  keys = new Keyring(UNSEALED),
): Pick<Ports, 'bus' | 'ledger'> {
  return {
    bus: keys.ids.every((id) => id === UNSEALED) ? bus : new SealedBus(bus, { keys, subjects, clock }),
    ledger: sealedLedger(ledger, { keys, fleet: subjects.fleet, clock }),
  };
}
