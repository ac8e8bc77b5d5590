/**
 * Schemas for the state and recent transitions of a statechart in `actors/`. A state is named by its dotted path from the chart's
 * root, as in `conclave graph --format json`: `term.leading`.
 */
import { Type } from '../validation/schema.ts';
import {
  Closed,
  Count,
  described,
  Described,
  Nullable,
  Text,
  Texts,
  Time,
  words,
  type Shown,
} from './views.ts';

/** Charts that run inside each agent's process. Only that process knows their state. */
export const processCharts = ['agent', 'election', 'coordinator'] as const;
/** Charts driven by ledger entries. */
export const ledgerCharts = ['member', 'task', 'proposal'] as const;
export type ProcessChart = (typeof processCharts)[number];
export type LedgerChart = (typeof ledgerCharts)[number];

/** Maximum transitions sent per chart. Older ones are discarded. */
export const MOVES_MAX = 50;

const MoveSchema = Closed({
  at: Time('time of the transition; for a process chart, by the clock of that process'),
  event: Text('the event, as the chart names it: claim.won, task.assigned, after candidacyDelay'),
  from: Nullable(Type.String(), 'previous state; null if no longer known'),
  to: Text('the state after'),
  detail: Nullable(Type.String(), 'details, such as leader.gone'),
  sequence: Nullable(
    Type.Integer({ minimum: 0 }),
    'sequence of the entry that records the transition, or null',
  ),
});
export type MoveView = Shown<typeof MoveSchema>;

const MemorySchema = Closed({
  name: Text('as the chart names it: deferredTo'),
  values: Texts('zero or more values'),
});

const track = {
  state: Text('where it stands'),
  since: Nullable(Type.Number(), 'when the state was entered; null if no longer known'),
  moves: Type.Array(MoveSchema, described(`recent transitions, newest first, at most ${MOVES_MAX}`)),
};

const standing = {
  ...track,
  memory: Type.Array(MemorySchema, described('context of the chart')),
  regions: Type.Optional(
    Type.Array(
      Closed({ name: Text('heartbeat or voting'), ...track }),
      described('regions that run in parallel with `state`; only in the agent chart'),
    ),
  ),
};

export const MachineSchema = Described('current state and recent transitions of a statechart', {
  kind: words([...processCharts, ...ledgerCharts], 'which chart'),
  id: Text('id of the task, proposal or agent'),
  ...standing,
  beside: Type.Array(
    Closed({ kind: words(processCharts, 'which chart'), state: Text('where it stands') }),
    described('other charts of the same process; empty for ledger charts'),
  ),
});
export type MachineView = Shown<typeof MachineSchema>;

/** An agent's reply on `conclave.<fleet>.charts.<id>`. */
export const ChartsSchema = Type.Object({
  charts: Type.Array(Type.Object({ kind: words(processCharts, 'which chart'), ...standing })),
});
export type ChartsMessage = Shown<typeof ChartsSchema>;

/** One step of a live statechart. */
export const StepSchema = Type.Object({
  chart: Text('agent, election, coordinator or member'),
  of: Text('id of the agent itself, or of a member that the leader tracks'),
  incarnation: Type.String(),
  event: Nullable(Type.String(), 'the event; null in the first step after watching starts'),
  state: Text('like term.leading'),
  value: Type.Unknown({ description: "XState's own value of the state" }),
  regions: Type.Optional(Texts('agent chart only: the states of its parallel regions, like voting.idle')),
  at: Time('wall clock of the process, milliseconds since 1970'),
  skipped: Count('steps dropped before this one by the limit of 200 per second'),
});
export type SnapshotMessage = Shown<typeof StepSchema>;
