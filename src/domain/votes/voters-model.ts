/**
 * The agents that vote, and the places that are kept for those that have gone. Only a heartbeat says who has a vote function, and a new
 * leader hears none from an agent that has died, so the ledger records it.
 */
import { MINUTE_MS } from '../../lib/duration.ts';
import { defineModel } from '../base/feature-model.ts';
import { formatFor } from '../base/format-table.ts';
import type { AgentId } from '../base/ids.ts';
import { column, rowOf } from '../base/rows.ts';
import { recordMap } from '../base/state-parts.ts';

/** How long a voter that has gone keeps its place. */
export const PLACE_KEPT_MS = 10 * MINUTE_MS;

export interface KnownVoter {
  readonly id: AgentId;
  /** Ledger time at which it became a voter. */
  readonly since: number;
  /** It has filled no place, and so may be the replacement of a voter that is yet to leave. */
  readonly isExtra: boolean;
}

/** It has its own copy of the profile's fields, since the member may be forgotten first. */
export interface KeptPlace {
  readonly id: AgentId;
  /** Ledger time at which the voter went, or at which a later hold ended. */
  readonly since: number;
  readonly priority: number;
  readonly capabilities: readonly string[];
}

export interface VoterEvents {
  /** If a place is kept under this id, it takes that again. */
  'voter.joined': { readonly id: AgentId };
  /** It has died, left or begun to drain, and keeps its place. */
  'voter.left': { readonly id: AgentId };
  /** Ends the record of a voter or of its place. `successor` has filled that place. */
  'voter.dropped': { readonly id: AgentId; readonly successor?: AgentId };
}

/** Both are in the order of their `since`, and no id is in both. */
export interface VoterState {
  readonly voters: Map<AgentId, KnownVoter>;
  readonly keptPlaces: Map<AgentId, KeptPlace>;
}

const voterRow = rowOf<KnownVoter>('a known voter', {
  id: column.text(),
  since: column.number,
  isExtra: column.flag,
});

const placeRow = rowOf<KeptPlace>('a kept place', {
  id: column.text(),
  since: column.number,
  priority: column.number,
  capabilities: column.texts,
});

export const votersModel = defineModel<VoterEvents, VoterState>()({
  format: formatFor.keptPlaces,
  events: {
    'voter.joined': {
      about: 'voter',
      kind: null,
      describe: ({ id }) => ({ tone: 'plain', text: `${id} is a voter`, detail: null }),
    },
    'voter.left': {
      about: 'voter',
      kind: null,
      describe: ({ id }) => ({ tone: 'plain', text: `${id} keeps its place in votes`, detail: null }),
    },
    'voter.dropped': {
      about: 'voter',
      kind: null,
      describe: ({ id, successor }) => ({
        tone: 'plain',
        text: successor === undefined ? `${id} is no longer a voter` : `${successor} votes in place of ${id}`,
        detail: null,
      }),
    },
  },
  state: {
    voters: recordMap({ keyOf: ({ id }) => id, row: voterRow, copy: 'shared' }),
    keptPlaces: recordMap({ keyOf: ({ id }) => id, row: placeRow, copy: 'shared' }),
  },
});
