/** The bases of the tasks that have an attempt. The leader needs their texts without a wait: for the assignment, and to check an edit. */
import type { LedgerEvent } from '../../../domain/base/events.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import { currentAttempt, type FleetState, type Task } from '../../../domain/base/state.ts';
import type { JsonText } from '../../../domain/base/stored-value.ts';
import { basesOf, type BaseTexts } from '../../../domain/cold/bases.ts';
import type { BaseCache } from '../../values/base-cache.ts';

const none: BaseTexts = new Map();

export class AttemptBases {
  readonly #leader: { readonly state: FleetState };
  readonly #cache: BaseCache;
  /** A task gets a new base only when it goes cold, so none of these changes during an attempt. */
  readonly #texts = new Map<TaskId, BaseTexts>();

  constructor(leader: { readonly state: FleetState }, cache: BaseCache) {
    this.#leader = leader;
    this.#cache = cache;
  }

  of(id: TaskId): BaseTexts {
    return this.#texts.get(id) ?? none;
  }

  /** Keeps the texts until the task's attempt has ended. */
  keep(id: TaskId, texts: BaseTexts): void {
    if (texts.size > 0) this.#texts.set(id, texts);
  }

  /** Like `keep`, if all of the task's bases have been read recently. Returns false if one must be read. */
  keepCached(task: Task): boolean {
    if (this.#texts.has(task.spec.id)) return true;
    const texts = new Map<number, JsonText>();
    for (const base of basesOf(task)) {
      const text = this.#cache.get(base);
      if (text === undefined) return false;
      texts.set(base.id, text);
    }
    this.keep(task.spec.id, texts);
    return true;
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    if (this.#texts.size === 0 || !('id' in event) || !this.#texts.has(event.id as TaskId)) return;
    const task = this.#leader.state.tasks.get(event.id as TaskId);
    const isOver = task === undefined || currentAttempt(task)?.end !== null;
    if (isOver || event.type === 'task.assigned') this.#texts.delete(event.id as TaskId);
  }
}
