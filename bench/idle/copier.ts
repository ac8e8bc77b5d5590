/**
 * Creates idle actors faster than calls could. It records the events of a few real devices in the leader, and emits them again with another
 * id, name and serial. Rows, blocks and index records are then the leader's own work. `test/archive/cold-copies.test.ts` compares the rows.
 */
import { taskOf, type LedgerEvent } from '../../src/domain/base/events.ts';
import { timeOrderedId } from '../../src/domain/base/ids.ts';
import type { Leader } from '../../src/runtime/leader/leader.ts';
import { DAY_MS, nameOf, randomSerial, VARIANTS } from './devices.ts';

const SALT_LENGTH = 8;
/** The reminders are spread over a day that begins this much later. */
const FIRST_REMINDER_MS = 7_200_000;

export class Copier {
  readonly #leader: Leader;
  /** By the id of the original. */
  readonly #recorded = new Map<string, LedgerEvent[]>();
  /** By variant. */
  readonly #originals = new Map<
    number,
    { readonly id: string; readonly text: string; readonly serial: string }
  >();

  /** The first devices must be installed after this. */
  constructor(leader: Leader) {
    this.#leader = leader;
    const { queries } = leader;
    const touch = queries.touch.bind(queries);
    queries.touch = (event) => {
      touch(event);
      if (!this.isReady) this.#record(event);
    };
  }

  /** Whether the devices with the first `VARIANTS` numbers have become idle. */
  get isReady(): boolean {
    return this.#originals.size === VARIANTS;
  }

  /** Emits the life of one device up to its first suspension. */
  copy(number: number): void {
    const { state, committer } = this.#leader;
    const original = this.#originals.get(number % VARIANTS);
    if (original === undefined) throw new Error('the first devices have not been installed');
    committer.admit(original.text.length);
    const context = this.#leader.context();
    const id = timeOrderedId({
      kind: 'task',
      at: context.at,
      genesis: state.genesis,
      ordinal: state.tasksCreated,
    });
    const serial = randomSerial();
    const text = original.text
      .replaceAll(original.id, id)
      .replaceAll(nameOf(number % VARIANTS), nameOf(number))
      .replaceAll(original.serial, serial);
    const changed: Record<string, unknown> = {
      at: context.at,
      dueAt: Math.round(context.at + FIRST_REMINDER_MS + Math.random() * DAY_MS),
      keySalt: randomSerial().slice(0, SALT_LENGTH),
    };
    const events = JSON.parse(text, (key, value: unknown) =>
      Object.hasOwn(changed, key) ? changed[key] : value,
    ) as LedgerEvent[];
    for (const event of events) context.emit(event);
  }

  #record(event: LedgerEvent): void {
    const id = event.type === 'reminder.set' ? event.id : taskOf(event);
    if (id === null) return;
    const events = this.#recorded.getOrInsert(id, []);
    events.push(event);
    const [first] = events;
    if (event.type !== 'task.suspended' || first?.type !== 'task.submitted' || first.task.type !== 'device')
      return;
    const text = JSON.stringify(events);
    const variant = Number(first.task.options?.name?.slice(-2));
    this.#originals.set(variant, { id, text, serial: /[\da-f]{64}/.exec(text)?.[0] ?? '' });
  }
}
