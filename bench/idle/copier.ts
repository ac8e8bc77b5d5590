/**
 * Makes the rows of idle actors faster than calls could. It copies the bytes of a few real devices, and overwrites the ordinal, id, name,
 * serial and times. `test/archive/cold-copies.test.ts` compares the copies with real rows.
 */
import type { ColdRow } from '../../src/domain/archive/rows.ts';
import { timeOrderedId } from '../../src/domain/base/ids.ts';
import type { FleetState, Task } from '../../src/domain/base/state.ts';
import { rowOfColdTask } from '../../src/domain/fleet/cold-rows.ts';
import { nameKeyOf } from '../../src/domain/workflows/names.ts';
import { present } from '../../src/lib/assert.ts';
import { decodeRow, encodeRow } from '../../src/wire/encoding/block.ts';
import { DAY_MS, device, nameOf, serialOf, VARIANTS } from './devices.ts';

/** The reminders are spread over a day that begins this much later. */
const FIRST_REMINDER_MS = 7_200_000;
const ORDINAL_MARK = 0xffff_ffff;
/** Texts, and then the bytes that follow MessagePack's marks for a float and for 32 bits. */
const varying =
  /(?<serial>[\da-f]{64})|(?<id>[\dA-Z]{26})|(?<name>dev-\d{8})|(?<time>\d{13})|(?<=\xcb)(?<float>B.{7})|(?<=\xce)\xff{4}/gs;

interface Copy {
  readonly ordinal: number;
  readonly id: string;
  readonly name: string;
  readonly serial: string;
  readonly at: number;
  readonly dueAt: number;
}

interface Original {
  readonly data: Uint8Array;
  readonly edits: readonly ((data: Buffer, copy: Copy) => void)[];
}

export class Copier {
  readonly #genesis: string;
  /** By variant. */
  readonly #originals: readonly Original[];

  /** The devices with the first `VARIANTS` numbers must be suspended, and whole in memory. */
  constructor(state: FleetState) {
    this.#genesis = state.genesis;
    this.#originals = Array.from({ length: VARIANTS }, (_, number) => {
      const { latest } = present(state.names.get(nameKeyOf(device.type, nameOf(number))), 'a device');
      return originalOf(state, present(state.tasks.get(latest), 'a device'));
    });
  }

  /** The number of the device is its ordinal. */
  rowOf(ordinal: number, at: number): ColdRow {
    const original = present(this.#originals[ordinal % VARIANTS], 'a device');
    const copy = {
      ordinal,
      id: timeOrderedId({ kind: 'task', at, genesis: this.#genesis, ordinal }),
      name: nameOf(ordinal),
      serial: serialOf(ordinal),
      at,
      dueAt: Math.round(at + FIRST_REMINDER_MS + Math.random() * DAY_MS),
    };
    const data = Buffer.from(original.data);
    for (const edit of original.edits) edit(data, copy);
    return decodeRow(data) as ColdRow;
  }
}

function originalOf(state: FleetState, task: Task): Original {
  const row = rowOfColdTask(state, { ...task, ordinal: ORDINAL_MARK });
  const data = Buffer.from(encodeRow(row));
  const timeIn = ({ at, dueAt }: Copy, time: number): number =>
    time === row.dueAt ? dueAt : at + time - task.submittedAt;
  const edits = Array.from(
    data.toString('latin1').matchAll(varying),
    ({ index, groups = {} }): Original['edits'][number] => {
      const text = (['serial', 'id', 'name'] as const).find((name) => groups[name] !== undefined);
      const { time, float } = groups;
      if (text !== undefined) return (to, copy) => to.write(copy[text], index, 'latin1');
      if (time !== undefined)
        return (to, copy) => to.write(String(timeIn(copy, Number(time))), index, 'latin1');
      if (float !== undefined)
        return (to, copy) => to.writeDoubleBE(timeIn(copy, data.readDoubleBE(index)), index);
      return (to, { ordinal }) => to.writeUInt32BE(ordinal, index);
    },
  );
  return { data, edits };
}
