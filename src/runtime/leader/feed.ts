/**
 * Tells the fleet what was committed: `conclave.<fleet>.event.<kind>`, JSON, one message per kind and entry. Sent
 * at most once: who must not miss anything reads the ledger or asks. What there is to tell, `public-events.ts` says.
 */
import type { Entry } from '../../domain/model/events.ts';
import type { FleetState } from '../../domain/model/state.ts';
import type { Bus, Clock } from '../../ports.ts';
import { contentTypes, encode } from '../../wire/codec.ts';
import { HEADER_BYTES } from '../messaging/respond.ts';
import type { Subjects } from '../../wire/subjects.ts';
import { PublicEvents } from '../reads/public-events.ts';

/** Items in one message. */
const ITEMS_MAX = 500;
/** An entry with more events than this is told only to those who listen. */
const TOLD_TO_NOBODY_MAX = 20;
/** For so long after the broker said that nobody listens. Who begins to then has missed that much. */
const SILENCE_MS = 250;
const headers = { 'Content-Type': contentTypes.json };

interface Group {
  readonly items: unknown[];
  /** Place of each among all events of the entry: with the sequence, its name everywhere. */
  readonly indexes: number[];
}

export class Feed {
  readonly #bus: Bus;
  readonly #subjects: Subjects;
  readonly #clock: Clock;
  readonly #publicEvents: PublicEvents;
  /** Kind → when to ask again whether somebody listens. */
  readonly #silentUntil = new Map<string, number>();

  /** The state stands at the term-start, which is the first entry to publish. */
  constructor(options: { bus: Bus; clock: Clock; subjects: Subjects; state: FleetState }) {
    this.#clock = options.clock;
    this.#bus = options.bus;
    this.#subjects = options.subjects;
    this.#publicEvents = new PublicEvents(() => options.state);
  }

  publish(entry: Entry, sequence: number): void {
    const groups = new Map<string, Group>();
    const now = this.#clock.now();
    const isLarge = entry.events.length > TOLD_TO_NOBODY_MAX;
    const isHeard = (kind: string): boolean => !isLarge || (this.#silentUntil.get(kind) ?? 0) <= now;
    this.#publicEvents.tell(entry, isHeard).forEach((told, index) => {
      if (told === null) return;
      const { kind, item } = told;
      const group = groups.get(kind) ?? { items: [], indexes: [] };
      group.items.push(item);
      group.indexes.push(index);
      groups.set(kind, group);
    });
    for (const [kind, group] of groups) this.#send(kind, group, { sequence, term: entry.term, at: entry.at });
  }

  #send(kind: string, { items, indexes }: Group, where: object): void {
    for (let from = 0; from < items.length; from += ITEMS_MAX) {
      const to = from + ITEMS_MAX;
      const body = { kind, ...where, indexes: indexes.slice(from, to), items: items.slice(from, to) };
      const data = encode(body, 'json');
      const isTooLarge = data.length + HEADER_BYTES > this.#bus.payloadBytesMax;
      const lean = { kind, ...where, isTruncated: true, indexes: [], items: [] };
      const message = {
        subject: this.#subjects.event(kind),
        data: isTooLarge ? encode(lean, 'json') : data,
        headers,
      };
      if (items.length <= TOLD_TO_NOBODY_MAX) this.#bus.publish(message);
      // Nobody answers an event; but that nobody hears it, the broker says at once.
      else
        this.#bus.request(
          { ...message, timeoutMs: SILENCE_MS, timeoutMsMax: SILENCE_MS },
          ({ kind: outcome }) => {
            if (outcome === 'noResponders') this.#silentUntil.set(kind, this.#clock.now() + SILENCE_MS);
          },
        );
    }
  }
}
