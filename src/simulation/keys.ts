/** The encryption keys of a simulation's processes. They come only from the option, so that neither a file nor a variable changes a test. */
import type { Ports } from '../ports.ts';
import { Keyring } from '../sealing/keys.ts';
import { sealPorts } from '../sealing/ports.ts';
import { bytesOf, openStored } from '../sealing/stored.ts';
import type { ConnectOptions } from '../sdk/fleet/options.ts';
import { subjectsOf } from '../wire/subjects.ts';

export class SimulatedKeys {
  /** Every list that a process was given, by its ids. */
  readonly #lists = new Map<string, Keyring>();

  /** Until some process has keys, nothing can be sealed, and the ports stay as they are. */
  seal(ports: Ports, fleet: string, { encryptionKeys }: Pick<ConnectOptions, 'encryptionKeys'>): Ports {
    const keys = encryptionKeys === undefined ? undefined : new Keyring(encryptionKeys);
    if (keys !== undefined) this.#lists.set(keys.ids.join(), keys);
    return this.#lists.size === 0 ? ports : { ...ports, ...sealPorts(ports, subjectsOf(fleet), keys) };
  }

  /** The plain bytes of an entry, with whichever key has sealed it. */
  openEntry(fleet: string, sequence: number, data: Uint8Array): Uint8Array {
    for (const keys of this.#lists.values()) {
      const stored = openStored(keys, { fleet, kind: 'entry', place: sequence }, data);
      if (stored.kind !== 'locked') return bytesOf(stored);
    }
    return data;
  }
}
