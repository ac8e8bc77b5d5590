/**
 * `save`: a value that the handler manages itself. It has no outcome in the history. A replay passes every earlier `save` again, and readers must
 * not see the value go back, so those are held, and only the last of each name is written, if it differs.
 */
import { toJsonText } from '../../../wire/encoding/json-text.ts';
import type { Value } from './operation.ts';
import type { JournalParts, ScopeSequencer } from './sequencer.ts';

export class Saves {
  readonly #parts: JournalParts;
  readonly #handler: ScopeSequencer;
  readonly #held = new Map<string, { readonly value: unknown; readonly after: number }>();
  /** The names that this attempt has written. */
  readonly #written = new Set<string>();

  constructor(parts: JournalParts, handler: ScopeSequencer) {
    this.#parts = parts;
    this.#handler = handler;
  }

  /** Returns the record to commit now, or null if the value is held or already stored. `isLive`: this attempt has delivered a new outcome. */
  add(
    name: string,
    value: unknown,
    { isInner, isLive }: { readonly isInner: boolean; readonly isLive: boolean },
  ): Value | null {
    const { attempt } = this.#parts;
    const { replay, delivered: after, isInDoubt } = this.#handler;
    // After its last record, the earlier attempt may have saved several times. But a handler that reads `saved` relies on each write.
    const mayRepeat =
      replay !== null && (replay.isBehind(attempt.now()) || (!isLive && !attempt.isSavedRead));
    const isStored = attempt.saved.has(name) && !this.#written.has(name);
    this.#held.delete(name);
    if (isInner || !(isInDoubt || (isStored && (mayRepeat || !this.#hasPassed(name)))))
      return this.#recordOf(name, value, after, isInner);
    this.#held.set(name, { value, after });
    this.#handler.schedule();
    return null;
  }

  /** Writes the held values whose stored one the replay has passed, or all if the handler has returned. Call before any new effect. */
  release(hasReturned: boolean): void {
    const { attempt, outbox } = this.#parts;
    if (this.#held.size === 0 || this.#handler.isInDoubt) return;
    for (const [name, { value, after }] of this.#held) {
      if (!hasReturned && !this.#hasPassed(name)) continue;
      this.#held.delete(name);
      // A replay does not run a step's function, and so does not repeat the later save that was made inside it.
      const { journal } = attempt.saved.get(name) ?? {};
      const record =
        journal?.isInner === true && after <= journal.after
          ? null
          : this.#recordOf(name, value, after, false);
      if (record === null) continue;
      if (attempt.isSavedRead && after === journal?.after)
        attempt.warn(
          `the replay saves another value for ${name} than the run did at that place; a replay rebuilds variables from the saved steps and messages, so a sum or list that begins from \`saved\` counts them twice`,
          { isAboutReplay: true },
        );
      outbox.add({ values: [record] }, 'beforeEffects', Buffer.byteLength(toJsonText(value)));
      void outbox.flush();
    }
  }

  /** Whether the replay has reached the place where the stored value was saved. */
  #hasPassed(name: string): boolean {
    const { attempt } = this.#parts;
    const { replay } = this.#handler;
    if (replay === null) return true;
    const { position, history, hasClaims } = replay;
    const { after = Infinity } = attempt.saved.get(name)?.journal ?? {};
    return after <= position ? !hasClaims : !history.hasEndAfter(position);
  }

  #recordOf(name: string, value: unknown, after: number, isInner: boolean): Value | null {
    const { attempt, recorder } = this.#parts;
    const saved = this.#written.has(name) ? undefined : attempt.saved.get(name);
    if (saved !== undefined && toJsonText(value) === saved.stored) return null;
    this.#written.add(name);
    return { name, value, ...recorder.checkpoint(after, isInner) };
  }
}
