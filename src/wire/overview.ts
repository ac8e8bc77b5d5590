/**
 * The schema of the fleet overview: health and its reasons, the leader, waiting work, agents, open votes and recent events.
 *
 * Its size is bounded. Above `MEMBERS_SHOWN` members there is one row per kind of agent, and above `WORK_SHOWN` task types or
 * `KINDS_SHOWN` kinds the last row aggregates the rest. It holds timestamps rather than ages, so it changes only with the fleet.
 */
import { LineSchema, tones } from './history.ts';
import { Type } from './schema.ts';
import { decisions, memberStates } from '../domain/model/statuses.ts';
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

/**
 * Why the fleet is unhealthy, and where to look. The client renders `since` before `detail`: as "no beat for 3.4 s" if the glyph
 * is `suspect`, and otherwise as "since 03:12:10".
 */
const ReasonSchema = Closed({
  tone: words(tones, 'how bad it is'),
  glyph: words(
    ['dead', 'suspect', 'none', 'attention', 'runs', 'waits'],
    'none: work that nobody can take, or nobody who leads; runs and waits: what goes on without a leader, and what does not',
  ),
  text: Text('what is wrong: hunter_1 is dead'),
  detail: Nullable(Type.String(), 'what follows from it: 3 of its 4 tasks run elsewhere'),
  since: Nullable(Type.Number(), 'since when, if that is known; glyph suspect: when it was heard last'),
  view: Nullable(words(['agents', 'tasks', 'elections'], 'a view'), 'where more is to be seen'),
  id: Nullable(Type.String(), 'the agent or the task, if it is one'),
  filter: Type.Optional(
    Described('the tasks that it is about', {
      status: Text('a task status, or open'),
      type: Text('a task type'),
    }),
  ),
  remedy: Type.Optional(Text('what to do about it')),
});

const LeaderSchema = Closed({
  id: Text('who leads, or led last'),
  isThere: Flag('whether it leads now'),
  since: Time('since when it leads; of one that is gone: when it was last heard to lead'),
  cause: Text('why there was an election: After hunter_1 died'),
  previous: Nullable(Type.String(), 'who led before'),
  vacancyMs: Count('how long nobody led before it, milliseconds'),
  next: Nullable(Type.String(), 'who would lead if it went now; null: nobody could'),
});

const WorkSchema = Closed({
  type: Nullable(Type.String(), 'a task type; null: all types that have no row of their own'),
  types: Count('how many types the row is for'),
  pending: Count('tasks that wait for an agent'),
  held: Count('tasks that wait for a vote'),
  scheduled: Count('tasks whose time has not come'),
  running: Count('tasks that agents have'),
  oldestAt: Nullable(Type.Number(), 'when the oldest of those that wait was submitted; null: none waits'),
  perMinute: Count('tasks given to agents in the last minute'),
  state: words(
    ['flows', 'waits', 'held', 'paused', 'stuck'],
    'flows: nothing waits; waits: for room; held: for a vote or a leader; paused: until an operator resumes it; stuck: no agent could take it',
  ),
  why: Text('the same in words: nothing waits; its only agent is full'),
});

const MemberSchema = Closed({
  id: Text('id of the agent'),
  state: words(memberStates, 'how it stands in the fleet'),
  isLeader: Flag('leads the fleet'),
  slots: Count('how many tasks at once'),
  running: Count('slots in use'),
  note: Text('how it is, in a few words: alive, full'),
  since: Nullable(
    Type.Number(),
    'of a dead one: when it was found dead; of a suspect one: when it was heard last',
  ),
  vote: Nullable(
    words([...decisions, 'awaited'], 'its ballot'),
    'on the newest open proposal that agents vote on; null: it has no vote there',
  ),
  score: Nullable(Type.Number(), 'priority + health − load; null: it may not lead'),
});

/** Agents grouped by their `kind` label, or else by their capabilities. */
const KindSchema = Closed({
  name: Nullable(
    Type.String(),
    'the label, or the capabilities; null: all kinds that have no row of their own',
  ),
  kinds: Count('how many kinds the row is for'),
  agents: Count('how many'),
  slots: Count('of all of them'),
  running: Count('slots in use'),
  filled: Type.Array(Type.Integer(), described('how many agents use more than 0, 1, 2 … slots')),
  sizes: Type.Array(Type.Integer(), described('how many agents have more than 0, 1, 2 … slots')),
  suspect: Count('slots of suspect agents'),
  dead: Count('slots of dead agents'),
});

/** Agents that need attention, grouped by what they share. */
const TroubledSchema = Closed({
  state: words(memberStates, 'how they stand'),
  agents: Count('how many'),
  text: Text('gpu_211, or 212 edge agents'),
  detail: Nullable(Type.String(), 'what they share: all in zone lon'),
  since: Nullable(Type.Number(), 'of one: as of a member; of several: when the first of them was found so'),
  slots: Count('of all of them'),
  running: Count('slots in use'),
  id: Nullable(Type.String(), 'its id, if it is one'),
  label: Nullable(Type.String(), 'a label that they share, as it finds them in the list of agents: zone:lon'),
});

const FlowSchema = Closed({
  type: Nullable(Type.String(), 'the row of the work'),
  to: Nullable(Type.String(), 'id of the member, or name of the kind'),
  perMinute: Count('tasks given in the last minute'),
});

/** Attempts that ended when their agent died. */
const LossSchema = Closed({
  type: Nullable(Type.String(), 'the row of the work'),
  agent: Text('id of the dead member'),
  attempts: Count('how many'),
});

const VoteSchema = Closed({
  id: Text('id of the proposal'),
  type: Text('its type'),
  description: Text('what it is about'),
  proposer: Text('who proposed it'),
  openedAt: Time('when it was opened'),
  deadlineAt: Time('when it is decided at the latest'),
  task: Nullable(Type.String(), 'the task that waits for it'),
  quorum: Type.Number(described('share of the weight that must take part')),
  tally: TallySchema,
  outsiders: Texts('voters and people who are no agents and have not answered; at most 100'),
});

/** Related lines, such as a leader's death and what followed. */
const StorySchema = Closed({
  ...LineSchema.properties,
  steps: Type.Array(LineSchema, described('what it consists of, oldest first')),
});

export const OverviewSchema = Described('the fleet on one page', {
  isPast: Flag('it shows the fleet as it was after an entry, not as it is'),
  sequence: Count('the last entry that it takes into account'),
  at: Time('ledger time at which it was made; of the past: when that entry was written'),
  status: StatusViewSchema,
  reasons: Type.Array(ReasonSchema, described('why it is not healthy, the worst first, at most 5')),
  leader: Nullable(LeaderSchema, 'null: nobody has ever led'),
  election: Nullable(StorySchema, 'while nobody leads: what has come of it so far; null: somebody leads'),
  work: Type.Array(WorkSchema, described('what waits first, then the busiest')),
  members: Type.Array(MemberSchema, described('each, if there are few; else empty')),
  kinds: Type.Array(KindSchema, described('empty where each member has a row')),
  troubled: Type.Array(TroubledSchema, described('beside kinds: who needs somebody; at most 3')),
  flows: Type.Array(FlowSchema, described('which work goes where')),
  losses: Type.Array(
    LossSchema,
    described(
      'attempts that died with a member and whose tasks wait since; of the past, also all that this entry says were lost',
    ),
  ),
  votes: Type.Array(VoteSchema, described('what is being decided, the newest first, at most 3')),
  news: Type.Array(StorySchema, described('what mattered lately, the newest first, at most 20')),
});
export type OverviewView = Shown<typeof OverviewSchema>;
