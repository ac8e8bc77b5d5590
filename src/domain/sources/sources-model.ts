/** The position of each source. It is stored by name and not in a task, so that it survives whatever happens to the task. */
import { defineModel } from '../base/feature-model.ts';
import type { AgentId, TaskId } from '../base/ids.ts';
import { formatFor } from '../base/format-table.ts';
import type { Address, Asked } from '../base/request-fields.ts';
import { column, rowOf } from '../base/rows.ts';
import type { AnnouncedDefinition } from '../base/source.ts';
import { recordMap } from '../base/state-parts.ts';
import type { SourceProblem, StopCause } from './source-problems.ts';

/** The last sequence that is done. Only agents may read the stream, so the next attempt turns `first` and `new` into a sequence. */
export type SourcePosition = number | 'first' | 'new';

/** What step keys derive from. It outlasts seeks and copies of the stream. */
export interface StreamOrigin {
  /** The stream that first stored the messages: for a mirror, the one that it copies. */
  readonly stream: string;
  /** The first `created` that the source has seen. */
  readonly created: string;
}

/** Identifies a message in any copy of its stream. */
export interface MessageMark {
  readonly sequence: number;
  readonly time: number;
  readonly nanos: number;
}

/** Version `to` reads in place of `from`: see `takeovers.ts`. */
export interface SourceTakeover {
  readonly from: number;
  readonly to: number;
}

export interface SourceVersions {
  readonly takeover?: SourceTakeover;
  /** This attempt of its task runs a lower version again, because the agents of `version` have left. */
  readonly fallback?: { readonly version: number; readonly attempt: number };
}

/** The source skips no message of `subjects`, which this agent has read. */
export interface DepartureWait {
  readonly agent: AgentId;
  readonly subjects: readonly string[];
}

/** A wider definition has gone, and has committed nothing since: see `departures.ts`. */
export interface SourceDeparture {
  readonly version: number;
  readonly wait?: DepartureWait;
  /** A narrower definition has the same version, so a commit of that version does not show that the wider one is back. */
  readonly sharesVersion?: true;
}

export interface SeenDefinition extends AnnouncedDefinition {
  /** One of the agents that can run it. Absent once the leader has dealt with the departure of the last. */
  readonly agent?: AgentId;
}

/** A lower version has passed the sequences from `first` to `last`, without the subjects that `version` has added. */
interface MissedRange {
  readonly version: number;
  readonly first: number;
  readonly last: number;
}

/** The source has sent messages to this type, most recently as this version. */
export interface FedType {
  readonly type: string;
  readonly version: number;
}

/** Messages of one recipient that a source has left in its stream. */
export interface PassedMessages {
  /** The recipient's `backlogKeyOf`. */
  readonly key: string;
  /** The sequences of the first and the last. */
  readonly first: number;
  readonly last: number;
  readonly count: number;
}

/** See `passed-recipients.ts`. `count` leaves out the messages that have been delivered since. */
export interface PassedRecipient extends PassedMessages {
  /** The addresses under which `route` has named it. Never empty. */
  readonly addresses: readonly Address[];
  /** The recipient has its messages up to this sequence, and up to this ledger time. */
  readonly position: number;
  readonly deliveredUntil: number;
  /** It has neither failed nor diverged, so the source reads its messages again. */
  readonly isReady?: true;
}

export interface StoredSource extends SourceVersions {
  readonly name: string;
  /** The only task that may advance it. It may have ended, or have been dropped. */
  readonly task: TaskId;
  /** Null until the first commit or seek. */
  readonly stream: string | null;
  /** When the stream was created, as its server says. Null until the first commit, and again after a seek. */
  readonly created: string | null;
  /** Null until the first commit or seek: the option `from` applies. */
  readonly position: SourcePosition | null;
  /** Ledger time of its first announcement or its latest seek, which is the moment that `new` means. */
  readonly since: number;
  /** How many of the latest messages were refused, since its task was started or retried. */
  readonly refusedInRow: number;
  /** How many messages it has ever refused. */
  readonly refused: number;
  /** Why its task has failed, or null. */
  readonly stop: SourceProblem<StopCause> | null;
  readonly origin?: StreamOrigin;
  /** The last message that it has routed since its latest seek. */
  readonly lastRead?: MessageMark;
  /** How many removed sequences it has passed: at the stream's start, and inside it. */
  readonly skipped?: number;
  readonly departure?: SourceDeparture;
  /** In the order in which the fleet first saw them. */
  readonly definitions?: readonly SeenDefinition[];
  /** Oldest first, and never empty. */
  readonly missed?: readonly MissedRange[];
  /** The Raft group of the stream, as of the latest commit. */
  readonly group?: string;
  /** See `delivered-until.ts`. */
  readonly deliveredUntil?: number;
  /** The types whose timers wait for it. None of these three lists is empty. */
  readonly feeds?: readonly FedType[];
  readonly passed?: readonly PassedRecipient[];
  /** The latest passed messages that it has not found again, oldest first. */
  readonly lost?: readonly PassedMessages[];
}

/** What one commit does to the position. */
export interface SourceAdvance {
  /** The position from which the agent has read, or null if this commit sets the first position in this stream. */
  readonly after: number | null;
  readonly position: number;
  readonly stream: string;
  readonly created: string;
  readonly refusedInRow: number;
  /** In an attempt's first commit, and in one that continues in a copy of the stream. Only with it may `created` change. */
  readonly origin?: StreamOrigin;
  readonly lastRead?: MessageMark;
  /** Since the previous commit. */
  readonly skipped?: number;
  readonly group?: string;
  /** Whether it passes a message of a subject that the awaited version has added. Absent if the agent does not look for those. */
  readonly skipsAdded?: boolean;
  /** Every later message was published at this ledger time or after it. Only from an agent with the feature `streamTimes`. */
  readonly deliveredUntil?: number;
}

/** A commit as the agent reports it. Both fields come only with `deliveredUntil`. */
export interface SourceCommit extends SourceAdvance {
  /** Ledger time minus the time of the stream's server. */
  readonly offsetMs?: number;
  /** The position stays. The commit has all messages of these passed recipients after one sequence, and up to another. */
  readonly reread?: { readonly keys: readonly string[]; readonly after: number; readonly position: number };
}

/** `id` is the source's name. The submission of its first task creates a source. */
export interface SourceEvents {
  /** `refused` counts the messages of this commit. */
  'source.advanced': { readonly id: string; readonly refused: number } & SourceAdvance;
  'source.moved': {
    readonly id: string;
    readonly stream: string | null;
    readonly position: SourcePosition;
  } & Asked;
  /** Replaces both fields. */
  'source.versioned': { readonly id: string } & SourceVersions;
  /** Replaces `departure`. */
  'source.departed': { readonly id: string } & SourceDeparture;
  /** Replaces `definitions`. */
  'source.defined': { readonly id: string; readonly definitions: readonly SeenDefinition[] };
  'source.removed': { readonly id: string } & Asked;
  /** Replaces `feeds`. */
  'source.fed': { readonly id: string; readonly feeds: readonly FedType[] };
  /** Replaces the recipient with the same key. */
  'source.passed': { readonly id: string; readonly recipient: PassedRecipient };
  /** The source no longer passes this recipient. `lost` of its messages were not delivered. */
  'source.restored': { readonly id: string; readonly key: string; readonly lost: number };
}

export interface SourcesState {
  /** By name. A record outlasts the agents that announced it. */
  readonly sources: Map<string, StoredSource>;
}

function sourceEvent(what: string) {
  return {
    about: 'source',
    kind: null,
    format: formatFor.streamTimes,
    describe: ({ id }: { readonly id: string }) =>
      ({ tone: 'plain', text: `source ${id} ${what}`, detail: null }) as const,
  } as const;
}

export const sourcesModel = defineModel<SourceEvents, SourcesState>()({
  events: {
    'source.advanced': {
      about: 'source',
      kind: null,
      describe: ({ id, position }) => ({
        tone: 'plain',
        text: `source ${id} has read up to ${position}`,
        detail: null,
      }),
    },
    'source.versioned': {
      about: 'source',
      kind: null,
      describe: ({ id, takeover }) => ({
        tone: 'plain',
        text:
          takeover === undefined
            ? `the takeover of source ${id} has ended`
            : `version ${takeover.to} takes over source ${id}`,
        detail: null,
      }),
    },
    'source.departed': {
      about: 'source',
      kind: null,
      describe: ({ id, version, wait }) => ({
        tone: 'plain',
        text: `source ${id} ${wait === undefined ? 'does not wait' : 'waits'} for version ${version}`,
        detail: null,
      }),
    },
    'source.defined': {
      about: 'source',
      kind: null,
      describe: ({ id }) => ({
        tone: 'plain',
        text: `the readers of source ${id} have changed`,
        detail: null,
      }),
    },
    'source.fed': sourceEvent('feeds other types'),
    'source.passed': sourceEvent('keeps the messages of a recipient in its stream'),
    'source.restored': sourceEvent('no longer passes a recipient'),
    'source.moved': { about: 'source', kind: 'source.moved', says: 'was moved to another position' },
    'source.removed': { about: 'source', kind: 'source.removed', says: 'was removed' },
  },
  state: {
    sources: recordMap({
      keyOf: ({ name }) => name,
      row: rowOf<StoredSource>('a source', {
        name: column.text(),
        task: column.text(),
        stream: column.textOrNull(),
        created: column.textOrNull(),
        position: column.opaque(),
        since: column.number,
        refusedInRow: column.count,
        refused: column.count,
        stop: column.opaque(),
        origin: column.added(),
        lastRead: column.added(),
        skipped: column.added(),
        takeover: column.added(),
        fallback: column.added(),
        departure: column.added(),
        missed: column.added(),
        group: column.added(),
        definitions: column.added(),
        deliveredUntil: column.added(),
        feeds: column.added(),
        passed: column.added(),
        lost: column.added(),
      }),
      copy: 'shared',
    }),
  },
});

/** A commit that only moves the source to a copy of its stream, or records a new group or a time, leaves the position as it is. */
export function continuesPosition(source: StoredSource, advance: SourceAdvance): boolean {
  const isCopy = advance.created !== (source.created ?? advance.created);
  const hasNewGroup = advance.group !== undefined && advance.group !== source.group;
  const mayStay = hasNewGroup || advance.deliveredUntil !== undefined;
  const step = advance.position - (advance.after ?? -1);
  return (
    advance.after === committedPosition(source) &&
    advance.stream === (source.stream ?? advance.stream) &&
    (isCopy ? advance.origin !== undefined && step >= 0 : step > 0 || (step === 0 && mayStay))
  );
}

/** The `after` that the source's next commit must have. */
export function committedPosition({
  created,
  position,
}: Pick<StoredSource, 'created' | 'position'>): number | null {
  return created !== null && typeof position === 'number' ? position : null;
}
