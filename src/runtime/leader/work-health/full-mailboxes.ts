/** Names the tasks whose unread messages fill the fleet. A mailbox never moves to the value stream, so only its task can free it. */
import { counted } from '../../../lib/counted.ts';
import { namesAndRest } from '../../../lib/name-list.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { commandText, naming, type WorkFinding } from '../../../domain/base/work-problems.ts';
import { usedBytesOf } from '../../../domain/capacity/capacity.ts';

/** Unread messages are named once they are this share of the bytes in use. */
const NAMED_SHARE = 0.1;
const NAMES_MAX = 5;
/** A search goes through all tasks, so its result is used for this long. */
const SEARCH_PAUSE_MS = 30_000;
/** A compressed task with a shorter row has no mailbox worth naming. Of the others, one search decompresses at most so many. */
const COMPRESSED = { lengthMin: 4_096, countMax: 1_000 };

interface Mailbox {
  readonly id: string;
  readonly type: string;
  readonly bytes: number;
}

export class FullMailboxes {
  readonly #fleet: string;
  readonly #state: FleetState;
  /** What the last search found, or null if unread messages were not the cause. */
  #text: { readonly found: string; readonly remedy: string; readonly types: string[] } | null = null;
  #searchedAt = -Infinity;

  constructor(fleet: string, state: FleetState) {
    this.#fleet = fleet;
    this.#state = state;
  }

  /** Adds them to the finding of a full fleet, if that is about its bytes. `now` is monotonic. */
  named(finding: WorkFinding | null, now: number): WorkFinding | null {
    if (finding?.subject !== 'keptBytesMax') return finding;
    if (now - this.#searchedAt >= SEARCH_PAUSE_MS) {
      this.#searchedAt = now;
      this.#search();
    }
    if (this.#text === null) return finding;
    const { found, remedy, types } = this.#text;
    return {
      ...naming(finding, types),
      text: `${finding.text}; ${found}`,
      remedy: `${remedy}; or ${finding.remedy}`,
    };
  }

  #search(): void {
    const mailboxes = this.#mailboxes().sort((a, b) => b.bytes - a.bytes);
    const share = sumOf(mailboxes, ({ bytes }) => bytes) / usedBytesOf(this.#state);
    const [largest] = mailboxes;
    this.#text = null;
    if (largest === undefined || share < NAMED_SHARE) return;
    const names = mailboxes
      .slice(0, NAMES_MAX)
      .map(({ id, type, bytes }) => `${id} (\`${type}\`, ${bytes} bytes)`);
    const tasks = counted(mailboxes.length, 'task');
    this.#text = {
      types: mailboxes.slice(0, NAMES_MAX).map(({ type }) => type),
      found: `${Math.floor(100 * share)} % of that is unread messages of ${tasks}: ${namesAndRest(names, mailboxes.length, NAMES_MAX)}`,
      remedy: `let these tasks read their messages, or cancel them (${commandText(this.#fleet, `explain ${largest.id}`)} says what one waits for)`,
    };
  }

  #mailboxes(): Mailbox[] {
    let count = 0;
    const tasks = this.#state.tasks.where(
      ({ status, difference }) =>
        status === 'suspended' && difference.length >= COMPRESSED.lengthMin && ++count <= COMPRESSED.countMax,
    );
    const mailboxes: Mailbox[] = [];
    for (const { spec, durable, endedAt } of tasks) {
      const bytes = durable === undefined || endedAt !== null ? 0 : durable.sentBytes + durable.endBytes;
      if (bytes > 0) mailboxes.push({ id: spec.id, type: spec.type, bytes });
    }
    return mailboxes;
  }
}
