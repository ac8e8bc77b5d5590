/** Wakes the listeners of actors' names, on the leader and on HTTP servers. An event of any other name costs one lookup. */
import type { LedgerEvent } from '../../../domain/base/events.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { nameKeyOf } from '../../../domain/workflows/names.ts';
import type { EventPosition } from '../../../lib/event-ids.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';
import { hasEventsAfter } from './emitted-events.ts';

/** One listener's position. */
interface EventWatch {
  position(): EventPosition;
  /** The position from which there is something to read, or null. */
  unread(): EventPosition | null;
  /** Call with the position behind what was read. */
  advance(to: EventPosition): void;
  close(): void;
}

interface Listener {
  position: EventPosition;
  /** It had nothing to read, and nothing was emitted since. So it has missed nothing, even if its series is forgotten meanwhile. */
  isCaughtUp: boolean;
  readonly onChange: () => void;
}

export class EventWatches {
  readonly #state: () => FleetState;
  /** By `nameKeyOf`. */
  readonly #listeners = new Map<string, Set<Listener>>();
  readonly #changed = new Set<string>();

  constructor(state: () => FleetState) {
    this.#state = state;
  }

  /** `onChange` is called when the name has new events, or a new task. */
  watch(key: string, position: EventPosition, onChange: () => void): EventWatch {
    const listener: Listener = { position, isCaughtUp: false, onChange };
    const listeners = getOrMake(this.#listeners, key, () => new Set<Listener>()).add(listener);
    return {
      position: () => listener.position,
      unread: () => {
        listener.isCaughtUp ||= !hasEventsAfter(this.#state(), key, listener.position);
        return listener.isCaughtUp ? null : listener.position;
      },
      advance: (to) => {
        listener.position = to;
      },
      close: () => {
        if (listeners.delete(listener) && listeners.size === 0) this.#listeners.delete(key);
      },
    };
  }

  /** An applied event. Call `flush` when its entry is complete. */
  observe(event: LedgerEvent): void {
    if (this.#listeners.size === 0) return;
    if (event.type === 'task.submitted' && event.task.options?.name !== undefined)
      this.#changed.add(nameKeyOf(event.task.type, event.task.options.name));
    if (event.type !== 'task.saved' || event.emitted === undefined) return;
    const { key, series, first } = event.emitted;
    const position = { series, count: first };
    for (const listener of this.#listeners.get(key) ?? []) {
      if (listener.isCaughtUp) listener.position = position;
      listener.isCaughtUp = false;
    }
    this.#changed.add(key);
  }

  flush(): void {
    if (this.#changed.size === 0) return;
    const keys = [...this.#changed];
    this.#changed.clear();
    for (const key of keys) for (const { onChange } of [...(this.#listeners.get(key) ?? [])]) onChange();
  }

  /** The state was replaced, and ledger events were missed. */
  restart(): void {
    for (const [key, listeners] of this.#listeners) {
      for (const listener of listeners) listener.isCaughtUp = false;
      this.#changed.add(key);
    }
    this.flush();
  }
}
