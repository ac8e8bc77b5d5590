/**
 * A feature's model: its ledger events and its part of the state. The types `LedgerEvent` and `FleetState` are built from the
 * models, so a model cannot import them. Code that needs them belongs to the feature's behaviour (`feature.ts`).
 */
import type { StatePart } from './state-parts.ts';
import type { NamedFormat } from './format-table.ts';

/** A short sentence about an event, for the timeline and the command. */
export interface EventDescription {
  /** The severity, as defined in `src/runtime/reads/events/event-lines.ts`. */
  readonly tone: 'plain' | 'good' | 'warn' | 'bad';
  readonly text: string;
  readonly detail: string | null;
}

export interface EventRow<Fields = never> {
  /** What the event changes. It is `task` or `member` exactly if its type starts with `task.` or `member.`. */
  readonly about: string;
  /** Its kind in the public event stream, or null if it is not published. */
  readonly kind: string | null;
  /** For an admin command's event, which has `id`, `by` and `reason`: the phrase that follows the id in its description. */
  readonly says?: string;
  /** Without `says` or `describe`, the compiler asks for a case in `src/runtime/reads/events/event-lines.ts`. */
  readonly describe?: (event: Fields) => EventDescription;
  /** What its public event has beyond the fields that `src/runtime/reads/events/public-fields.ts` allows. */
  readonly publish?: (fields: Fields) => Record<string, unknown>;
  /** Only for an event of the newest format, which is not written below it. Default: that of its model. */
  readonly format?: NamedFormat;
}

export interface FeatureModel<Events, State> {
  /** Only for a feature of the newest format. Below it, its events are not written and snapshots omit its state. */
  readonly format?: NamedFormat;
  readonly events: { readonly [T in keyof Events]: EventRow<Events[T]> };
  readonly state: { readonly [K in keyof Required<State>]: StatePart<State[K]> };
}

/** Carries types only: the property does not exist at run time. */
export interface ModelTypes<Events, State> {
  readonly types?: { readonly events: Events; readonly state: State };
}

/**
 * `defineModel<Events, State>()({ … })`. `Events` maps each event type to its other fields, and `State` has the fields that the
 * feature adds to `FleetState`. The second call lets the compiler infer the literal types of the rows.
 */
export function defineModel<Events, State>() {
  return <const Rows extends FeatureModel<Events, State>['events']>(
    model: FeatureModel<Events, State> & { readonly events: Rows },
  ): Omit<FeatureModel<Events, State>, 'events'> & { readonly events: Rows } & ModelTypes<Events, State> =>
    model;
}
