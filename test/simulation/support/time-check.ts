/**
 * Compares the fleet's time with true time. The two may differ by a constant, since the first leader reads a wall clock that may be
 * wrong. That offset must survive every fault, as long as each new leader is a process that has once had the fleet's time.
 */
import type { Entry } from '../../../src/domain/base/events.ts';
import type { FleetState } from '../../../src/domain/base/state.ts';
import type { SimulatedFleet } from '../../../src/simulation/index.ts';

/** A process within this distance has the fleet's time, so each change of leader may lose as much. */
const LATENCY_MS = 20;
const DRIFT = 0.001;

export class TimeCheck {
  #reference: { offsetMs: number; since: number; term: number } | null = null;
  /** The incarnations that have had the time of the reference. */
  readonly #informed = new Set<string>();

  stored({ events, incarnation }: Entry): void {
    if (events[0]?.type !== 'term.started' || this.#informed.has(incarnation)) return;
    this.#reference = null;
    this.#informed.clear();
  }

  look({ nodes, world }: SimulatedFleet, { term, leader }: FleetState): string[] {
    const clocks = [...nodes.values()].flatMap(({ elector, incarnation }) =>
      elector?.ledgerTime.isAnchored === true
        ? { incarnation, offsetMs: elector.ledgerTime.now() - world.wallNow, leads: elector.leader !== null }
        : [],
    );
    const leading = clocks.find(({ incarnation, leads }) => leads && incarnation === leader?.incarnation);
    if (leading === undefined) return [];
    const reference = (this.#reference ??= { offsetMs: leading.offsetMs, since: world.now, term });
    for (const { incarnation, offsetMs } of clocks)
      if (Math.abs(offsetMs - leading.offsetMs) <= LATENCY_MS) this.#informed.add(incarnation);
    const movedMs = leading.offsetMs - reference.offsetMs;
    const allowedMs = LATENCY_MS * (1 + term - reference.term) + DRIFT * (world.now - reference.since);
    return Math.abs(movedMs) > allowedMs
      ? [`the fleet's time has moved ${movedMs.toFixed(0)} ms against true time`]
      : [];
  }
}
