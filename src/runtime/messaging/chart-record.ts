/** A bounded history of one live statechart's transitions, and a summary of its context, for inspection. */
import type { AnyActorRef, AnyEventObject, AnyTransitionDefinition, InspectedMicrostepEvent } from 'xstate';
import { regionsOf } from '../../../actors/regions.ts';
import { eventNameOf } from '../../lib/chart-graph.ts';
import { MOVES_MAX, type ChartsMessage, type MoveView } from '../../wire/views/protocol-charts.ts';

type Standing = Omit<ChartsMessage['charts'][number], 'kind'>;

/** The history of one region. Each has its own, so that heartbeats and votes do not evict the lifecycle's transitions. */
interface Track {
  state: string;
  since: number;
  /** The newest last. */
  readonly moves: MoveView[];
}

export class ChartRecord {
  readonly #actor: AnyActorRef;
  readonly #main: Track;
  readonly #regions = new Map<string, Track>();

  /** `at` is wall-clock time, as everywhere in this class. */
  constructor(actor: AnyActorRef, at: number) {
    this.#actor = actor;
    const { main, others } = regionsOf(actor.getSnapshot());
    this.#main = { state: nameOf(main), since: at, moves: [] };
    for (const [name, value] of Object.entries(others))
      this.#regions.set(name, { state: `${name}.${nameOf(value)}`, since: at, moves: [] });
  }

  /** Records the step. Returns the main region's transition, if its state changed, and whether any region's did. */
  hear(
    { event, snapshot, _transitions: [transition] }: InspectedMicrostepEvent,
    at: number,
  ): { readonly move: MoveView | null; readonly hasMoved: boolean } {
    const { main, others } = regionsOf(snapshot);
    const record = (track: Track, to: string): MoveView | null => {
      if (to === track.state) return null;
      const move = { at, from: track.state, to, sequence: null, ...whyOf(event, transition) };
      track.state = to;
      track.since = at;
      if (track.moves.push(move) > MOVES_MAX) track.moves.shift();
      return move;
    };
    const move = record(this.#main, nameOf(main));
    const beside = [...this.#regions].map(([name, track]) =>
      record(track, `${name}.${nameOf(others[name])}`),
    );
    return { move, hasMoved: move !== null || beside.some((each) => each !== null) };
  }

  /** The states of the regions that run beside the main one. */
  regionStates(): string[] {
    return [...this.#regions.values()].map(({ state }) => state);
  }

  standing(): Standing {
    const { context } = this.#actor.getSnapshot() as { readonly context?: unknown };
    const viewOf = (track: Track): Track => ({ ...track, moves: track.moves.toReversed() });
    const regions = [...this.#regions].map(([name, track]) => ({ name, ...viewOf(track) }));
    return { ...viewOf(this.#main), memory: memoryOf(context), ...(regions.length === 0 ? {} : { regions }) };
  }
}

/** `term.leading` for `{ term: 'leading' }`. */
export function nameOf(value: unknown): string {
  if (typeof value === 'string') return value;
  return Object.entries((value ?? {}) as Record<string, unknown>)
    .map(([key, inner]) => `${key}.${nameOf(inner)}`)
    .join(' ');
}

function whyOf(
  event: AnyEventObject,
  transition: AnyTransitionDefinition | undefined,
): Pick<MoveView, 'event' | 'detail'> {
  if (transition?.eventType === '') {
    const { guard } = transition;
    return { event: 'always', detail: typeof guard === 'string' ? guard : null };
  }
  const given: Readonly<Record<string, unknown>> = event;
  const details = [given['cause'], given['reason'], given['from']].filter((each) => typeof each === 'string');
  return { event: eventNameOf(event.type), detail: details.length === 0 ? null : details.join(', ') };
}

/** Keeps only strings: monotonic times and records mean nothing outside this process. */
function memoryOf(context: unknown): Standing['memory'] {
  return Object.entries(context ?? {}).flatMap(([name, value]: [string, unknown]) => {
    const values = value === null ? [] : Array.isArray(value) ? (value as unknown[]) : [value];
    const texts = values.filter((each) => typeof each === 'string');
    return texts.length === values.length ? [{ name, values: texts }] : [];
  });
}
