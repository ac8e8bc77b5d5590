/** Schemas of the request and views of users' statecharts. `src/runtime/reads/views/statechart-views.ts` fills the views. */
import type { ChartGraph } from '../../lib/chart-graph.ts';
import { TypeName } from '../messages/fields.ts';
import { Type, type Static } from '../validation/schema.ts';
import { Closed, Count, described, Text, Time, type Shown } from './views.ts';

/** Maximum states that a view counts. Only an agent that invents states can exceed it. */
export const COUNTED_STATES_MAX = 1_000;

export const StatechartsSchema = Closed({
  type: Type.Optional(TypeName),
  version: Type.Optional(Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER })),
});
export type StatechartsQuery = Static<typeof StatechartsSchema>;

const counts = {
  open: Count('instances that have not ended'),
  failed: Count('instances that failed and can be retried'),
  completed: Count('instances that completed and are still kept'),
};

export const StatechartViewSchema = Closed({
  type: Text('the task type'),
  version: Count('the requested version if it is stored, otherwise the highest'),
  versions: Type.Array(Type.Integer(), described('the stored versions, lowest first')),
  digest: Text('changes when the shape of this version does'),
  ...counts,
  states: Type.Optional(
    Type.Array(
      Closed({
        state: Text('dotted path of the state'),
        ...counts,
        oldestAt: Type.Optional(Time('since when the longest-waiting open instance has been in this state')),
      }),
      described(
        'the number of instances in each state, over all versions; a state includes its substates; present only if you ask for one type',
      ),
    ),
  ),
  shape: Type.Optional(
    Type.Unknown(
      described(
        'only for a requested type: the chart, as `conclave graph` prints it in JSON; null if it was too large or is invalid',
      ),
    ),
  ),
});
export type StatechartView = Omit<Shown<typeof StatechartViewSchema>, 'shape'> & {
  readonly shape?: ChartGraph | null;
};

export const StatechartsViewSchema = Closed({
  statecharts: Type.Array(StatechartViewSchema, described('sorted by type')),
});

export function noStatechart(type: string): string {
  return `there is no statechart ${type}: a machine's chart is stored when its first instance runs`;
}
