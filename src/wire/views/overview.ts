/**
 * The schema of the fleet overview: health and its reasons, the leader, waiting work, agents, open votes and recent events.
 *
 * Its size is bounded. Above `MEMBERS_SHOWN` members there is one row per kind of agent, and above `WORK_SHOWN` task types or
 * `KINDS_SHOWN` kinds the last row aggregates the rest. It holds timestamps rather than ages, so it changes only with the fleet.
 */
import { LineSchema, tones } from './history.ts';
import { Type } from '../validation/schema.ts';
import { decisions, memberStates } from '../../domain/base/statuses.ts';
import {
  Closed,
  Count,
  described,
  Described,
  Flag,
  Nullable,
  StatusViewSchema,
  TallySchema,
  Text,
  Texts,
  Time,
  words,
  type Shown,
} from './views.ts';

export const MEMBERS_SHOWN = 12;
export const KINDS_SHOWN = 12;
export const WORK_SHOWN = 9;
export const RUN_TYPES_SHOWN = 50;

const pages = ['tasks', 'failures', 'schedules', 'votes', 'agents'] as const;

const findingFields = {
  code: Text('the stable name of the finding: dead_agents'),
  names: Texts('names and ids of what it is about, its subject first; at most 32'),
  remedy: Type.Optional(Text('suggested remedy')),
  filter: Type.Optional(
    Described('filter for the affected tasks', {
      type: Type.Optional(Text('a task type')),
      status: Type.Optional(Text('a task status, or open')),
      capability: Type.Optional(Text('a required capability')),
      state: Type.Optional(Text('a state')),
      step: Type.Optional(Text('a step')),
      cause: Type.Optional(Text('id of a group of failures')),
      diverged: Type.Optional(Text('true, if only diverged tasks are meant')),
      unfinished: Type.Optional(Text('true, if only unfinished runs are meant')),
      unindexed: Type.Optional(Text('true, if only unindexed tasks are meant')),
      sort: Type.Optional(Text('the order of the list')),
      since: Type.Optional(Text('how far back it looks')),
    }),
  ),
};

/**
 * Why the fleet is unhealthy, and where to look. The client renders `since` before `detail`: as "no heartbeat for 3.4 s" if the glyph
 * is `suspect`, and otherwise as "since 03:12:10".
 */
const ReasonSchema = Closed({
  ...findingFields,
  tone: words(tones, 'severity'),
  glyph: words(
    ['dead', 'suspect', 'none', 'attention', 'runs', 'waits'],
    'none: no agent for some work, or no leader; runs and waits: what continues and what stops without a leader',
  ),
  text: Text('what is wrong: hunter_1 is dead'),
  detail: Nullable(Type.String(), 'the consequence: 3 of its 4 tasks run elsewhere'),
  since: Nullable(Type.Number(), 'start time, if known; with glyph suspect, time of the last heartbeat'),
  view: Nullable(words([...pages, 'elections'], 'a view'), 'where to find details'),
  id: Nullable(Type.String(), 'id of the agent or task, or name of the schedule, if there is exactly one'),
});

const ConcernSchema = Closed({
  ...findingFields,
  kind: words(
    ['failures', 'diverged', 'rejections', 'schedule', 'vote', 'stuck', 'capacity'],
    'what it is about',
  ),
  text: Text('what is wrong: schedule `nightly` failed'),
  detail: Type.Optional(Text('the error, the question or the cause')),
  isRest: Type.Optional(Flag('present if it only counts further rows of its kind')),
  since: Type.Optional(
    Time('when it last happened; for stuck or diverged runs, since when the first has been so'),
  ),
  until: Type.Optional(Time('when it expires')),
  view: words(pages, 'where to find details'),
  id: Type.Optional(
    Text('id of the task, proposal or agent, or name of the schedule, if there is exactly one'),
  ),
});

/** The tasks of one type that have a name or saved state. */
const RunsSchema = Closed({
  type: Text('a task type'),
  isMachine: Flag('whether it has a statechart'),
  isActor: Type.Optional(Flag('present if its tasks are actors')),
  open: Count('runs that have not ended'),
  diverged: Type.Optional(Count('open runs that cannot follow their code; absent if none')),
  failed: Count('retained runs that failed'),
  completed: Count('retained runs that completed'),
  oldestAt: Nullable(Type.Number(), 'when the open run that has waited longest entered its state'),
  states: Type.Array(
    Closed({
      label: Text('the leaf states or, without a statechart, the status'),
      state: Nullable(Type.String(), 'the first leaf state; null without a statechart'),
      runs: Count('open runs'),
    }),
    described('where most of the open runs are, at most 4'),
  ),
  steps: Type.Optional(
    Type.Array(
      Closed({ step: Text('its name, with # for each number or id'), runs: Count('suspended runs') }),
      described('where most of the suspended workflows wait, at most 4; absent if none is known'),
    ),
  ),
});

const LeaderSchema = Closed({
  id: Text('the current or last leader'),
  isThere: Flag('whether it leads now'),
  since: Time('start of its term; for a lost leader, when it was last seen leading'),
  sequence: Count('sequence of the first entry of its term'),
  cause: Text('reason for the election: After hunter_1 died'),
  previous: Nullable(Type.String(), 'who led before'),
  vacancyMs: Count('time without a leader before the term, in milliseconds'),
  next: Nullable(Type.String(), 'the likely successor; null if there is none'),
});

const WorkSchema = Closed({
  type: Nullable(Type.String(), 'a task type; null: all types that have no row of their own'),
  types: Count('number of types in this row'),
  pending: Count('tasks that wait for an agent'),
  held: Count('tasks that wait for a vote'),
  scheduled: Count('tasks scheduled for later'),
  suspended: Type.Optional(Count('tasks that wait for a time, a message or their children; absent if none')),
  running: Count('assigned or running tasks'),
  oldestAt: Nullable(Type.Number(), 'submit time of the oldest waiting task; null if none is waiting'),
  perMinute: Count('tasks first assigned in the last minute; retries do not count'),
  completed: Count('tasks that completed in the last 5 minutes'),
  failed: Count('tasks that failed in the last 5 minutes, and have not been retried'),
  state: words(
    ['flows', 'waits', 'held', 'paused', 'stuck'],
    'flows: nothing is waiting; waits: for a free slot; held: for a vote or a leader; paused: until an operator resumes it; stuck: no agent can run it',
  ),
  why: Text('the state as text: nothing waits; its only agent is full'),
  isLimited: Type.Optional(Flag('present if a limit holds the oldest pending task')),
  stuckWith: Type.Optional(
    Type.Array(
      Type.Array(Type.String()),
      described(
        'only if agents can run some of the pending tasks but not others: up to 10 sets of required capabilities for which there is no agent',
      ),
    ),
  ),
});

const MemberSchema = Closed({
  id: Text('id of the agent'),
  state: words(memberStates, 'membership state'),
  isLeader: Flag('leads the fleet'),
  slots: Count('maximum number of concurrent tasks'),
  running: Count('slots in use'),
  note: Text('short status text: alive, full'),
  isCandidate: Type.Optional(Flag('present if it stands in the current election')),
  isFailing: Type.Optional(Flag('present if it keeps failing the tasks of a type, or is excluded from one')),
  since: Nullable(
    Type.Number(),
    'when it was declared dead; for a suspect agent, time of its last heartbeat',
  ),
  vote: Nullable(
    words([...decisions, 'awaited'], 'its ballot'),
    'its ballot on the newest open proposal that agents vote on; null if it is not a voter',
  ),
  score: Nullable(Type.Number(), 'priority + health − load; null if it is not electable'),
});

/** Agents grouped by their `kind` label, or else by their capabilities. */
const KindSchema = Closed({
  name: Nullable(
    Type.String(),
    'the label, or the capabilities; null: all kinds that have no row of their own',
  ),
  kinds: Count('number of kinds in this row'),
  agents: Count('number of agents'),
  slots: Count('total for these agents'),
  running: Count('slots in use'),
  filled: Type.Array(Type.Integer(), described('how many agents use more than 0, 1, 2 … slots')),
  sizes: Type.Array(Type.Integer(), described('how many agents have more than 0, 1, 2 … slots')),
  suspect: Count('slots of suspect agents'),
  dead: Count('slots of dead agents'),
});

/** Agents that need attention, grouped by what they share. */
const TroubledSchema = Closed({
  state: words(memberStates, 'how they stand'),
  agents: Count('number of agents'),
  text: Text('gpu_211, or 212 edge agents'),
  detail: Nullable(Type.String(), 'what they have in common: all in zone lon'),
  since: Nullable(Type.Number(), 'as for a member; for several agents, the earliest time'),
  slots: Count('total for these agents'),
  running: Count('slots in use'),
  id: Nullable(Type.String(), 'agent id, if there is exactly one'),
  label: Nullable(Type.String(), 'a shared label, usable as a filter for the agent list: zone:lon'),
});

const FlowSchema = Closed({
  type: Nullable(Type.String(), 'key of the work row'),
  to: Nullable(Type.String(), 'id of the member, or name of the kind'),
  perMinute: Count('tasks first assigned in the last minute'),
});

/** Attempts that ended when their agent died. */
const LossSchema = Closed({
  type: Nullable(Type.String(), 'key of the work row'),
  agent: Text('id of the dead member'),
  attempts: Count('number of attempts'),
});

const VoteSchema = Closed({
  id: Text('id of the proposal'),
  type: Text('proposal type'),
  description: Text('description of the proposal'),
  proposer: Text('who proposed it'),
  openedAt: Time('when it was opened'),
  deadlineAt: Time('deadline for the decision'),
  task: Nullable(Type.String(), 'the task that waits for it'),
  quorum: Type.Number(described('share of the weight that must take part')),
  tally: TallySchema,
  needs: Type.Optional(Count('for a panel, how many seats must approve')),
  outsiders: Texts('external voters and people who have not voted, at most 100'),
});

/** Related lines, such as a leader's death and what followed. */
const StorySchema = Closed({
  ...LineSchema.properties,
  steps: Type.Array(LineSchema, described('its lines, oldest first')),
});

export const OverviewSchema = Described('summary of the fleet', {
  isPast: Flag('whether this is a historical state'),
  sequence: Count('sequence of the last entry included'),
  at: Time('ledger time of the summary; for a historical state, time of that entry'),
  status: StatusViewSchema,
  reasons: Type.Array(
    ReasonSchema,
    described('health problems, worst first; at most 4 lines for each cause'),
  ),
  attention: Type.Array(
    ConcernSchema,
    described(
      'what else needs a person: failures and rejected calls of the last day, diverged runs, schedules, votes, stuck runs and capacity',
    ),
  ),
  runs: Type.Array(
    RunsSchema,
    described(`workflows and machines: the ${RUN_TYPES_SHOWN} types with most open runs, by name`),
  ),
  leader: Nullable(LeaderSchema, 'null if the fleet has never had a leader'),
  election: Nullable(StorySchema, 'effects of the current vacancy; null while there is a leader'),
  work: Type.Array(WorkSchema, described('types with waiting tasks first, then the busiest')),
  members: Type.Array(MemberSchema, described('one row per member in a small fleet, otherwise empty')),
  kinds: Type.Array(KindSchema, described('groups of agents; empty if each member has a row')),
  troubled: Type.Array(TroubledSchema, described('with kinds: agents that need attention, at most 3')),
  flows: Type.Array(FlowSchema, described('recent assignments by type and agent')),
  losses: Type.Array(
    LossSchema,
    described(
      'attempts lost with a member whose tasks are still waiting; for a historical state, also those lost in that entry',
    ),
  ),
  votes: Type.Array(VoteSchema, described('the open proposals that expire first, at most 3')),
  news: Type.Array(StorySchema, described('recent notable events, newest first, at most 20')),
});
export type OverviewView = Shown<typeof OverviewSchema>;
