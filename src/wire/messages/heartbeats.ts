/** Schemas of agents' heartbeats and of the leader's periodic broadcast. */
import { HANDLERS_MAX } from '../../domain/versions/versions.ts';
import { SLOTLESS_MAX } from '../../domain/base/actor-tasks.ts';
import { Type, type Static } from '../validation/schema.ts';
import { NAME_LENGTH_MAX } from '../../domain/base/workflow-bounds.ts';
import { HELD_TYPES_MAX } from '../../domain/capacity/holding.ts';
import { FORMAT_UNKNOWN } from '../../domain/base/format-table.ts';
import { ALLOWED_SILENCE_MS_MAX } from '../../domain/members/failure-detector.ts';
import { HEARTBEAT_MS_MAX } from '../../domain/settings/pace.ts';
import {
  FAILING_ERROR_MAX,
  FAILING_LISTED_MAX,
} from '../../domain/placement/choice/failing/failing-agent.ts';
import { WITHHELD_LISTED_MAX } from '../../domain/placement/choice/withheld-slot.ts';
import { FINDING_NAMES_MAX, PROBLEM_TEXT_MAX, PROBLEMS_MAX } from '../../domain/base/work-problems.ts';
import { Closed } from '../views/views.ts';
import {
  Count,
  Elapsed,
  Id,
  KeyId,
  Ms,
  Names,
  ofAttempt,
  Share,
  Text,
  TypeName,
  Version,
  TermStarts,
} from './fields.ts';
import { SourceReadingSchema } from './source-work.ts';
import { SettingValuesSchema } from './settings.ts';
import { KEYS_MAX } from '../../domain/base/key-ids.ts';

/** Maximum length of a progress note. */
export const NOTE_LENGTH_MAX = 255;
const RunningSchema = Closed({
  ...ofAttempt,
  /** Absent if the handler reported none, or it did not fit into the heartbeat. */
  progress: Type.Optional(
    Closed({
      share: Share,
      note: Type.Optional(Text(NOTE_LENGTH_MAX)),
      /** Time since the handler reported it. */
      agoMs: Elapsed,
    }),
  ),
});

/** Names of running steps per attempt. */
export const STEP_NAMES_MAX = 10;
const RunningStepsSchema = Type.Object({
  ...ofAttempt,
  names: Type.Array(Text(NAME_LENGTH_MAX), { maxItems: STEP_NAMES_MAX }),
  /** Ledger time at which each of them began. */
  since: Type.Optional(Type.Array(Type.Number(), { maxItems: STEP_NAMES_MAX })),
  total: Count,
});

/** Defaults for the optional fields of a heartbeat. */
export const heartbeatDefaults = {
  health: 1,
  load: 0,
  isLoadSet: false,
  lagMs: 0,
  state: 'online',
  electable: false,
  priority: 0,
  isStandby: false,
  ledgerAt: null,
  term: 0,
  format: FORMAT_UNKNOWN,
} as const;
const WorkProblemSchema = Type.Object({
  cause: Text(64),
  subject: Text(PROBLEM_TEXT_MAX),
  names: Type.Optional(Type.Array(Text(PROBLEM_TEXT_MAX), { maxItems: FINDING_NAMES_MAX })),
  count: Count,
  text: Text(PROBLEM_TEXT_MAX),
  remedy: Text(PROBLEM_TEXT_MAX),
});
export const VOTING_LISTED_MAX = 256;
export const SERVER_NAME_MAX = 512;
export const HeartbeatSchema = Type.Object({
  incarnation: Id,
  /** Increases with each heartbeat of this process, so reordered and duplicate ones are ignored. If absent, none is ignored. */
  number: Type.Optional(Count),
  intervalMs: Ms(3_600_000),
  running: Type.Array(RunningSchema, { maxItems: 10_000 + 2 * SLOTLESS_MAX }),
  /** The steps that its attempts are running. */
  steps: Type.Optional(Type.Array(RunningStepsSchema, { maxItems: 10_000 })),
  /** How the sources among its attempts are doing. */
  sources: Type.Optional(Type.Array(SourceReadingSchema, { maxItems: 256 })),
  /** Unanswered reports. While there are any, an attempt missing from `running` is not considered lost. */
  reportsPending: Count,
  health: Type.Optional(Type.Number({ minimum: 0, maximum: 1, default: heartbeatDefaults.health })),
  load: Type.Optional(Type.Number({ minimum: 0, maximum: 1, default: heartbeatDefaults.load })),
  /** The application set the load. Otherwise it is used slots / slots, which the leader knows more accurately. */
  isLoadSet: Type.Optional(Type.Boolean({ default: heartbeatDefaults.isLoadSet })),
  /** Event-loop lag at the last scheduled heartbeat. */
  lagMs: Type.Optional(Type.Number({ minimum: 0, default: heartbeatDefaults.lagMs })),
  /** State of the agent's statechart. */
  state: Type.Optional(Type.String({ maxLength: 64, default: heartbeatDefaults.state })),
  electable: Type.Optional(Type.Boolean({ default: heartbeatDefaults.electable })),
  priority: Type.Optional(Type.Number({ default: heartbeatDefaults.priority })),
  /** Follows the ledger and could lead. */
  isStandby: Type.Optional(Type.Boolean({ default: heartbeatDefaults.isStandby })),
  /** It is still loading the directory of the archive, so other standbys should lead first. */
  lacksDirectory: Type.Optional(Type.Boolean()),
  /** It has `whileLeading`, and so ranks above any agent without it. */
  hasLeaderWork: Type.Optional(Type.Boolean()),
  /** The agent's estimate of ledger time, or null if it has only its wall clock. */
  ledgerAt: Type.Optional(Type.Union([Type.Number(), Type.Null()], { default: heartbeatDefaults.ledgerAt })),
  term: Type.Optional(Type.Integer({ minimum: 0, default: heartbeatDefaults.term })),
  /** The highest ledger format that the agent can read and allows. Only that of an electable agent counts. */
  format: Type.Optional(Type.Integer({ minimum: FORMAT_UNKNOWN, default: heartbeatDefaults.format })),
  /** The ids in its list of encryption keys, in order. Default: only `unsealed`. */
  keyIds: Type.Optional(Type.Array(KeyId, { minItems: 1, maxItems: KEYS_MAX })),
  /** What it can receive beyond plain tasks and votes: see `agent-features.ts`. Unknown features are ignored. Default: none. */
  features: Type.Optional(Type.Array(Text(32), { maxItems: 32 })),
  /** The proposals for which its vote function is running. The leader names those that are closed in `closedVotes`. */
  voting: Type.Optional(Type.Array(Id, { maxItems: VOTING_LISTED_MAX })),
  /**
   * Its version of each task type; one that is not listed has version 1. `digest` tells apart different code with one version. An agent
   * without this field gets the tasks that no version above 1 has run. An agent with several handlers for a type gives the lowest as
   * `version`, and the others as `higher`.
   */
  versions: Type.Optional(
    Type.Array(
      Type.Object({
        type: TypeName,
        version: Version,
        higher: Type.Optional(Type.Array(Version, { maxItems: HANDLERS_MAX - 1 })),
        digest: Type.Optional(Text(32)),
      }),
      {
        maxItems: 256,
      },
    ),
  ),
  /**
   * It holds too many results that wait for the value stream, and takes only those tasks of their `types` that have data there. With
   * `isFull`, it takes none of these types.
   */
  holding: Type.Optional(
    Type.Object({ types: Type.Array(TypeName, { maxItems: HELD_TYPES_MAX }), isFull: Type.Boolean() }),
  ),
  /** `max_payload` of its NATS server: nothing larger is sent to it. Default: no lower than the leader's. */
  maxPayload: Type.Optional(Count),
  /** It is not declared dead for a shorter silence, unless NATS reports that it is gone. Default: 30 s, unless the fleet gives `deadAfterIntervals`. */
  maxSilenceMs: Type.Optional(Type.Integer({ minimum: 0, maximum: ALLOWED_SILENCE_MS_MAX })),
  /** Id of the NATS server that it is connected to, which can be asked whether the agent is still there. */
  server: Type.Optional(Text(64)),
  /** The name of that server, or '' if it can hold no stream. Only an electable agent with `leadNearLedger` sends it. */
  serverName: Type.Optional(Text(SERVER_NAME_MAX)),
  /** Why the ledger accepts no entries. Sent by the leader, or by the standbys while there is none. */
  trouble: Type.Optional(Text(512)),
  /** Why this agent could not save the snapshot that is due. */
  snapshotError: Type.Optional(Text(512)),
  /** Present if the state is too large for that snapshot. */
  isStateOversized: Type.Optional(Type.Boolean()),
  /** Why work is not completing. Leader only. */
  problems: Type.Optional(Type.Array(WorkProblemSchema, { maxItems: PROBLEMS_MAX })),
  /** The agents that are excluded from a type, and then those whose retries wait for other agents. Leader only. */
  failingAgents: Type.Optional(
    Type.Array(
      Type.Object({
        agent: Text(PROBLEM_TEXT_MAX),
        type: Text(PROBLEM_TEXT_MAX),
        error: Text(FAILING_ERROR_MAX),
        isExcluded: Type.Boolean(),
        since: Type.Number(),
        excludedAt: Type.Optional(Type.Number()),
      }),
      { maxItems: FAILING_LISTED_MAX },
    ),
  ),
  /** Free slots that are kept for a daemon which is down, or from a last retry. Leader only. */
  withheldSlots: Type.Optional(
    Type.Array(
      Type.Object({
        code: Text(64),
        agent: Text(PROBLEM_TEXT_MAX),
        task: Text(PROBLEM_TEXT_MAX),
        until: Type.Number(),
      }),
      { maxItems: WITHHELD_LISTED_MAX },
    ),
  ),
  /** How full the fleet is, as in its status. Leader only. */
  capacity: Type.Optional(
    Type.Object({
      limits: Type.Array(Type.Object({ setting: Text(64), used: Count, max: Type.Number() }), {
        maxItems: 16,
      }),
      waiting: Count,
    }),
  ),
  /** The space in the value stream, if there is one. Leader only. */
  streamRoom: Type.Optional(Type.Object({ garbageBytes: Count, maxBytes: Count, freeBytes: Count })),
  /** As in the fleet's status. Leader only. */
  ledgerRoundTripMs: Type.Optional(Elapsed),
  /** Members that send heartbeats but do not answer on their inbox. Leader only. */
  deaf: Type.Optional(Names),
  /** Append latency since the term began, with the `buckets` of `append-times.ts`. Leader only. */
  appends: Type.Optional(
    Type.Object({ buckets: Type.Array(Count, { maxItems: 64 }), sumMs: Elapsed, count: Count }),
  ),
});
export type HeartbeatMessage = Static<typeof HeartbeatSchema>;
/** A heartbeat with its defaults filled in. */
export type Heartbeat = HeartbeatMessage & Required<Pick<HeartbeatMessage, keyof typeof heartbeatDefaults>>;

/**
 * Leader directives, broadcast periodically to all agents. An electable member that is not in `standbys` stops following the ledger
 * unless `hasRoom` is set, and resumes when the directives stop.
 */
export const DirectivesSchema = Type.Object({
  incarnation: Id,
  term: Count,
  /** The sequence of the term's first entry. */
  fencingToken: Count,
  /** This term and the one before. */
  terms: TermStarts,
  /** The heartbeat interval that agents must use. */
  heartbeatIntervalMs: Ms(3_600_000),
  /** The interval between directives, which is the leader's own heartbeat interval. */
  repeatMs: Ms(HEARTBEAT_MS_MAX),
  /** The standbys, best first. */
  standbys: Type.Array(Id, { maxItems: 10_000 }),
  /** There are free standby places, so any electable agent may follow the ledger. */
  hasRoom: Type.Boolean(),
  /** Following the leader's ledger needs a `max_payload` of twice this size. */
  entryBytesMax: Count,
  /** With `leadNearLedger`: the setbacks in a row (`src/domain/leadership/preemption.ts`), for the next leader. Default 0. */
  setbacks: Type.Optional(Count),
  /** The fleet's ledger format. */
  format: Type.Optional(Count),
  /** The fleet's stored settings, if it has any. */
  settings: Type.Optional(SettingValuesSchema),
  /** Current ledger time, so that the next leader knows it. */
  ledgerAt: Type.Number(),
});
export type DirectivesMessage = Static<typeof DirectivesSchema>;
