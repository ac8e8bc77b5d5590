/** Outages of NATS, deaths and pauses. The state keeps the latest of each, as it keeps terms, so that they outlive their entries. */
import { duration } from '../../lib/duration.ts';
import { defineModel, type EventDescription } from '../base/feature-model.ts';
import { column, rowOf, type RowCodec } from '../base/rows.ts';
import type { StatePart } from '../base/state-parts.ts';
import type { Asked } from '../base/request-fields.ts';

/** Of outages, and of each type of incident. */
export const INCIDENTS_MAX = 100;

/** `connection`: no server could be reached. `jetstream`: a server was connected, but the ledger could not be written. */
const outageParts = ['connection', 'jetstream'] as const;

export interface OutageFields {
  /** Ledger time. */
  readonly since: number;
  readonly durationMs: number;
  readonly part: (typeof outageParts)[number];
  /** The agent that measured it: the leader afterwards. */
  readonly observer: string;
}

/** The entry that recorded something. */
interface Recorded {
  readonly sequence: number;
  readonly at: number;
}

type RecordedOutage = OutageFields & Recorded;

const incidentTypes = ['member.died', 'work.paused', 'work.resumed'] as const;

export interface Incident extends Recorded, Asked {
  readonly type: (typeof incidentTypes)[number];
  /** The agent, or the name of the pause. */
  readonly id: string;
}

export interface IncidentEvents {
  'broker.recovered': OutageFields;
}

/** Both lists are oldest first, and are replaced rather than changed. */
export interface IncidentState {
  outages: readonly RecordedOutage[];
  incidents: readonly Incident[];
}

function listOf<T>(row: RowCodec<T>): StatePart<readonly T[]> {
  return { ...column.rows(row), initial: () => [], copy: (list) => list };
}

export function describeOutage({ durationMs, part, observer }: OutageFields): EventDescription {
  const what = part === 'connection' ? 'could not reach a server' : 'could not write to JetStream';
  return { tone: 'bad', text: `NATS was down for ${duration(durationMs)}`, detail: `${observer} ${what}` };
}

const recorded = { sequence: column.count, at: column.number };

export const incidentsModel = defineModel<IncidentEvents, IncidentState>()({
  events: { 'broker.recovered': { about: 'broker', kind: 'broker.recovered', describe: describeOutage } },
  state: {
    outages: listOf(
      rowOf<RecordedOutage>('an outage', {
        ...recorded,
        since: column.number,
        durationMs: column.number,
        part: column.oneOf(outageParts),
        observer: column.text(),
      }),
    ),
    incidents: listOf(
      rowOf<Incident>('an incident', {
        ...recorded,
        type: column.oneOf(incidentTypes),
        id: column.text(),
        by: column.optionalText,
        reason: column.optionalText,
      }),
    ),
  },
});

/** Ledger time at which the outage ended. */
export function endOfOutage({ since, durationMs }: Pick<OutageFields, 'since' | 'durationMs'>): number {
  return since + durationMs;
}
