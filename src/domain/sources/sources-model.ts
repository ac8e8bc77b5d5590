/** The position of each source. It is stored by name and not in a task, so that it survives whatever happens to the task. */
import { defineModel } from '../base/feature-model.ts';
import type { AgentId, TaskId } from '../base/ids.ts';
import type { Asked } from '../base/request-fields.ts';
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
}

export interface SourcesState {
  /** By name. A record outlasts the agents that announced it. */
  readonly sources: Map<string, StoredSource>;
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
      }),
      copy: 'shared',
    }),
  },
});

/** A commit that only moves the source to a copy of its stream, or records a new group, leaves the position as it is. */
export function continuesPosition(source: StoredSource, advance: SourceAdvance): boolean {
  const isCopy = advance.created !== (source.created ?? advance.created);
  const hasNewGroup = advance.group !== undefined && advance.group !== source.group;
  const step = advance.position - (advance.after ?? -1);
  return (
    advance.after === committedPosition(source) &&
    advance.stream === (source.stream ?? advance.stream) &&
    (isCopy ? advance.origin !== undefined && step >= 0 : step > 0 || (step === 0 && hasNewGroup))
  );
}

/** The `after` that the source's next commit must have. */
export function committedPosition({
  created,
  position,
}: Pick<StoredSource, 'created' | 'position'>): number | null {
  return created !== null && typeof position === 'number' ? position : null;
}
