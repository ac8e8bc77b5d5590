/** The elections, deaths, pauses, outages and restores that a state remembers, for the time whose entries are purged or not yet read. */
import { describeOutage, type Incident } from '../../../domain/incidents/incidents-model.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import type { AgentId } from '../../../domain/base/ids.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import type { LineView } from '../../../wire/views/history.ts';
import { lineOf, namesUnknown, termLine } from '../events/event-lines.ts';
import type { Moment } from './moments.ts';

/** Those of the entries up to `sequence`. */
export function keptMoments({ terms, outages, incidents, restores }: FleetState, sequence: number): Moment[] {
  const lines: LineView[] = [
    ...terms.map(termLine),
    ...outages.map((outage) => ({
      sequence: outage.sequence,
      at: outage.at,
      kind: 'broker.recovered',
      ...describeOutage(outage),
      about: null,
    })),
    ...restores.map(({ sequence: own, at, ...fields }) =>
      keptLine({ type: 'fleet.restored', ...fields }, { sequence: own, at }),
    ),
    ...incidents.map((each) => keptLine(eventOf(each), each)),
  ];
  // The state does not keep an event's index, so number those of each entry.
  const counts = new Map<number, number>();
  return lines
    .filter((line) => line.sequence <= sequence)
    .map((line) => {
      const index = counts.get(line.sequence) ?? 0;
      counts.set(line.sequence, index + 1);
      return { line, index, count: 1 };
    });
}

/** The lines of these events name neither the term nor its leader. */
function keptLine(event: LedgerEvent, { sequence, at }: Pick<Incident, 'sequence' | 'at'>): LineView {
  return lineOf(event, { sequence, entry: { at, term: 0, leader: '' as AgentId } }, namesUnknown);
}

function eventOf({ type, id, sequence: _, at: _at, ...asked }: Incident): LedgerEvent {
  return type === 'member.died'
    ? { type, id: id as AgentId, reason: asked.reason ?? '' }
    : { type, id, ...asked };
}
