/** How events change sources, and their invariants. */
import { present } from '../../lib/assert.ts';
import type { Feature } from '../base/feature.ts';
import { isSourceTask, PASSED_RECIPIENTS_MAX } from '../base/source.ts';
import type { FleetState, Task } from '../base/state.ts';
import { pauseOfTask } from '../pauses/pauses.ts';
import { ranVersion } from '../versions/task-versions.ts';
import { absenceAfterCommit, missedAfterSeek } from './missed-ranges.ts';
import { stopOf } from './source-problems.ts';
import { continuesPosition, type StoredSource } from './sources-model.ts';
import { given } from '../base/fields.ts';
import { introducedIn } from '../../migrations/old-formats.ts';

export const sourcesFeature: Feature<'sources'> = {
  apply: {
    'source.advanced': (state, event) => {
      const { id, after, stream, created, position, refusedInRow, lastRead, group, deliveredUntil } = event;
      const stored = present(state.sources.get(id), 'source ', id);
      const { lastRead: _, origin: earlier, departure: __, group: ___, ...source } = stored;
      // An old event may name no origin. After a seek, its keys derive from the stream that it has found.
      const origin = event.origin ?? (after === null ? undefined : earlier);
      const skipped = event.skipped === undefined ? undefined : (source.skipped ?? 0) + event.skipped;
      const refused = source.refused + event.refused;
      state.sources.set(id, {
        ...source,
        stream,
        created,
        position,
        refusedInRow,
        refused,
        ...given({ origin, lastRead, skipped, group, deliveredUntil }),
        ...absenceAfterCommit(stored, event, ranVersion(state.tasks.peek(source.task) ?? {})),
      });
    },
    'source.moved': (state, { id, stream, position }) => {
      const stored = present(state.sources.get(id), 'source ', id);
      const { lastRead: _, missed: __, group: ___, ...source } = stored;
      const missed = missedAfterSeek(stored, stream, position);
      const hasOrigin = state.format >= introducedIn.sourceOrigins;
      const first = hasOrigin &&
        source.stream !== null &&
        source.created !== null && { origin: { stream: source.stream, created: source.created } };
      state.sources.set(id, {
        ...first,
        ...source,
        stream,
        position,
        created: null,
        since: state.at,
        ...given({ missed }),
      });
    },
    'source.versioned': ({ sources }, { id, takeover, fallback }) => {
      const { takeover: _, fallback: __, ...source } = present(sources.get(id), 'source ', id);
      sources.set(id, { ...source, ...given({ takeover, fallback }) });
    },
    'source.departed': (state, { id, version, wait, sharesVersion }) =>
      update(state, id, { departure: { version, ...given({ wait, sharesVersion }) } }),
    'source.defined': (state, { id, definitions }) => update(state, id, { definitions }),
    'source.removed': (state, { id }) => void state.sources.delete(id),
    'source.fed': ({ sources }, { id, feeds }) => {
      const { feeds: _, ...source } = present(sources.get(id), 'source ', id);
      sources.set(id, { ...source, ...(feeds.length > 0 && { feeds }) });
    },
    'source.passed': (state, { id, recipient }) => {
      const { passed = [] } = present(state.sources.get(id), 'source ', id);
      const index = passed.findIndex(({ key }) => key === recipient.key);
      update(state, id, { passed: index < 0 ? [...passed, recipient] : passed.with(index, recipient) });
    },
    'source.restored': (state, { id, key, lost: count }) => {
      const { passed = [], ...source } = present(state.sources.get(id), 'source ', id);
      const { first, last } = present(
        passed.find((each) => each.key === key),
        'passed recipient ',
        key,
      );
      const others = passed.filter((each) => each.key !== key);
      const lost = [...(source.lost ?? []), { key, first, last, count }].slice(-PASSED_RECIPIENTS_MAX);
      state.sources.set(id, {
        ...source,
        ...(others.length > 0 && { passed: others }),
        ...(count > 0 && { lost }),
      });
    },
  },
  checkState: ({ sources, tasks, format }, check) => {
    for (const { name, task: id, created, position, stop, group } of sources.values()) {
      check(group === undefined || format >= introducedIn.raftGroups, `source ${name} has a group too early`);
      check(created === null || typeof position === 'number', `source ${name} has read without a position`);
      const task = tasks.peek(id);
      if (task === undefined) continue;
      check(isSourceTask(task.spec) && task.spec.type === name, `task ${id} is not of source ${name}`);
      check(task.status !== 'failed' || stop !== null, `source ${name} has stopped without a reason`);
      check(task.endedAt !== null || stop === null, `source ${name} has stopped, but its task is open`);
    }
  },
  checkHistory: {
    'source.advanced': (state, event) => {
      const { id } = event;
      const source = state.sources.get(id);
      const task = source && state.tasks.peek(source.task);
      if (source === undefined || task?.endedAt !== null) return `source ${id} advances without an open task`;
      if (pauseOfTask(state, task.spec) !== undefined) return `source ${id} advances while it is paused`;
      return continuesPosition(source, event) ? null : `source ${id} does not continue from its position`;
    },
  },
};

/** Call when a source's task has been created. */
export function noteSourceStarted({ sources, at }: FleetState, { spec }: Task): void {
  const name = spec.type;
  const { stream = null, created = null, position = null, since = at, refused = 0 } = sources.get(name) ?? {};
  const { origin, lastRead, skipped, departure, missed, group, definitions } = sources.get(name) ?? {};
  const { deliveredUntil, feeds, passed, lost } = sources.get(name) ?? {};
  sources.set(name, {
    name,
    task: spec.id,
    stream,
    created,
    position,
    since,
    refusedInRow: 0,
    refused,
    stop: null,
    ...given({ origin, lastRead, skipped, departure, missed, group, definitions }),
    ...given({ deliveredUntil, feeds, passed, lost }),
  });
}

/** Call when a source's task has ended or been retried. */
export function noteSourceStatus(state: FleetState, { spec, error }: Task): void {
  if (state.sources.get(spec.type)?.task === spec.id)
    update(state, spec.type, error === null ? { stop: null, refusedInRow: 0 } : { stop: stopOf(error) });
}

function update({ sources }: FleetState, name: string, fields: Partial<StoredSource>): void {
  sources.set(name, { ...present(sources.get(name), 'source ', name), ...fields });
}
