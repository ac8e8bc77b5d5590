/** The schema of a task's explanation, shared by NATS, HTTP and the command. Filled by `src/domain/placement/explain.ts`. */
import { Type } from './schema.ts';
import { memberStates, taskStatuses } from '../domain/model/statuses.ts';
import {
  Closed,
  Count,
  described,
  Flag,
  Nullable,
  ProgressViewSchema,
  Text,
  Texts,
  Time,
  words,
  type Shown,
} from './views.ts';

const ObstacleSchema = Closed({
  kind: words(
    ['handler', 'capability', 'slots', 'apart', 'suspect', 'draining', 'dead', 'left'],
    'what stands in the way',
  ),
  text: Text('the same in words'),
  remedy: Text('what would take it away'),
});

const ChanceSchema = Closed({
  id: Text('id of the agent'),
  state: words(memberStates, 'how it stands in the fleet'),
  canTake: Flag('nothing about the agent stands in the way'),
  obstacles: Type.Array(ObstacleSchema, described('every reason why it cannot take the task now')),
});

const PeopleSchema = Closed({
  approve: Count('how many have approved'),
  approvals: Count('how many must'),
  awaited: Texts('who has not answered, while answers are needed'),
});

const BallotsSchema = Closed({
  id: Text('id of the proposal'),
  approve: Count('ballots for it'),
  reject: Count('ballots against it'),
  abstain: Count('ballots that only count toward the quorum'),
  notVoted: Count('voters without a ballot'),
  awaited: Texts('the first of them, 100 at most'),
  people: Nullable(PeopleSchema, 'those whom it asks by name, counted apart; null: it asks nobody so'),
  deadlineAt: Time('when it is decided at the latest'),
});

const RunSchema = Closed({
  agent: Text('who has it'),
  attempt: Type.Integer({ minimum: 1, description: 'the first is 1' }),
  since: Time('when its handler started, or when it was assigned if that is not known yet'),
  retriesLeft: Count('further attempts, should this one fail'),
  progress: Nullable(ProgressViewSchema, 'as its handler says; null: it said nothing'),
});

const AheadSchema = Closed({
  tasks: Count('pending ones of higher priority, or as high and older, for the same agents'),
  isAtLeast: Flag('there were too many to look at each'),
});

export const ExplanationViewSchema = Closed({
  id: Text('id of the task'),
  status: words(taskStatuses, 'where it stands in its life'),
  text: Text('why it stands there, in a sentence'),
  until: Nullable(Type.Number(), 'time of its next step; null: it has none'),
  proposal: Nullable(BallotsSchema, 'the vote that it waits for; null: it waits for none'),
  run: Nullable(RunSchema, 'the attempt that it is in; null: in none'),
  ahead: Nullable(AheadSchema, 'what is to be assigned before it; null: it is not pending'),
  agents: Type.Array(ChanceSchema, described('while it waits: agents, those nearest to taking it first')),
  agentsTotal: Count('agents that were looked at'),
  agentsLeftOut: Count('of these, not listed: at most 100 are'),
});
export type ExplanationView = Shown<typeof ExplanationViewSchema>;
