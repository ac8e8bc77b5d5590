/**
 * The events that actors emit. They are items of a task's log `events`, so they are moved, evicted and deleted as its history is.
 *
 * Listeners follow a name, which may pass from one actor to the next. So the events of a name are numbered as one series, which its
 * record keeps. The series is forgotten with that record, when the name's last task is dropped. The next series has a higher id.
 */
import { defineModel } from '../base/feature-model.ts';
import type { TaskId } from '../base/ids.ts';
import { counter } from '../base/state-parts.ts';

/** Limits of one event as JSON, and of the events of one call, which must fit into the entry that ends it. */
export const eventBounds = { bytes: 65_536, callBytes: 131_072, callEvents: 500 } as const;

/** Replaced, never changed in place. */
export interface Series {
  /** See `nextSeriesId`. */
  readonly id: number;
  /** How many events it has had. */
  readonly count: number;
  /** The latest tasks that have added to it, oldest first. */
  readonly emitters: readonly TaskId[];
  /** After a restore, a series goes on under a new id. Its first `count` events keep this one. */
  readonly former?: { readonly id: number; readonly count: number };
}

/** The events of one call in a report, as JSON texts. `number` is that of its message. */
export interface ReportedEvents {
  readonly number: number;
  readonly events: readonly string[];
}

/** The events of one save. It says where they belong, because a replica may have dropped their task by the end of the entry. */
export interface Emitted {
  /** `nameKeyOf` the actor. */
  readonly key: string;
  readonly series: number;
  /** The count of the series before them. */
  readonly first: number;
  readonly events: readonly string[];
}

export interface RoomsState {
  /** The highest id of a series that was forgotten, or 0. */
  forgottenSeries: number;
}

export const roomsModel = defineModel<object, RoomsState>()({
  events: {},
  state: { forgottenSeries: counter },
});
