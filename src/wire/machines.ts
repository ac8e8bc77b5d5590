/**
 * Schemas for the state and recent transitions of a statechart in `actors/`. A state is named by its dotted path from the chart's
 * root, as in `conclave graph --format json`: `term.leading`.
 */
import { Type } from './schema.ts';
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
  at: Time('when; of a process: by its own clock'),
  event: Text('what moved it, as the chart names it: claim.won, task.assigned, after candidacyDelay'),
  from: Nullable(Type.String(), 'the state before; null: that is not known any more'),
  to: Text('the state after'),
  detail: Nullable(Type.String(), 'more about it, in words: leader.gone'),
  sequence: Nullable(Type.Integer({ minimum: 0 }), 'the entry of the ledger that says so; null: none does'),
});
export type MoveView = Shown<typeof MoveSchema>;

const MemorySchema = Closed({
  name: Text('as the chart names it: deferredTo'),
  values: Texts('none, one, or several'),
});

const standing = {
  state: Text('where it stands'),
  since: Nullable(Type.Number(), 'when it came there; null: that is not known any more'),
  moves: Type.Array(MoveSchema, described(`how it got there, the newest first, at most ${MOVES_MAX}`)),
  memory: Type.Array(MemorySchema, described('what the chart remembers beside its state')),
};

export const MachineSchema = Described('where a statechart stands, and how it got there', {
  kind: words([...processCharts, ...ledgerCharts], 'which chart'),
  id: Text('of the task or the proposal, else of the agent'),
  ...standing,
  beside: Type.Array(
    Closed({ kind: words(processCharts, 'which chart'), state: Text('where it stands') }),
    described('the other charts of the same process; none beside those of the ledger'),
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
  of: Text("whose life it is: the agent's own, or that of a member as its leader sees it"),
  incarnation: Type.String(),
  event: Nullable(Type.String(), 'what happened; null: the watching begins'),
  state: Text('like term.leading'),
  value: Type.Unknown({ description: "XState's own value of the state" }),
  at: Time('wall clock of the process, milliseconds since 1970'),
  skipped: Count('steps left out before this one: there are at most 200 a second'),
});
export type SnapshotMessage = Shown<typeof StepSchema>;
