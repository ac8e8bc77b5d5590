/** How events change sources, and their invariants. */
import { present } from '../../lib/assert.ts';
import type { Feature } from '../base/feature.ts';
import { isSourceTask } from '../base/source.ts';
import type { FleetState, Task } from '../base/state.ts';
import { pauseOfTask } from '../pauses/pauses.ts';
import { stopOf } from './source-problems.ts';
import { committedPosition, type StoredSource } from './sources-model.ts';

export const sourcesFeature: Feature<'sources'> = {
  apply: {
    'source.advanced': (state, { id, stream, created, position, refusedInRow, refused }) => {
      const total = present(state.sources.get(id), 'source ', id).refused + refused;
      update(state, id, { stream, created, position, refusedInRow, refused: total });
    },
    'source.moved': (state, { id, stream, position }) =>
      update(state, id, { stream, position, created: null, since: state.at }),
    'source.removed': (state, { id }) => void state.sources.delete(id),
  },
  checkState: ({ sources, tasks }, check) => {
    for (const { name, task: id, created, position, stop } of sources.values()) {
      check(created === null || typeof position === 'number', `source ${name} has read without a position`);
      const task = tasks.peek(id);
      if (task === undefined) continue;
      check(isSourceTask(task.spec) && task.spec.type === name, `task ${id} is not of source ${name}`);
      check(task.status !== 'failed' || stop !== null, `source ${name} has stopped without a reason`);
      check(task.endedAt !== null || stop === null, `source ${name} has stopped, but its task is open`);
    }
  },
  checkHistory: {
    'source.advanced': (state, { id, after, position, created }) => {
      const source = state.sources.get(id);
      const task = source && state.tasks.peek(source.task);
      if (source === undefined || task?.endedAt !== null) return `source ${id} advances without an open task`;
      if (pauseOfTask(state, task.spec) !== undefined) return `source ${id} advances while it is paused`;
      const continues =
        after === committedPosition(source) &&
        position > (after ?? -1) &&
        created === (source.created ?? created);
      return continues ? null : `source ${id} does not continue from its position`;
    },
  },
};

/** Call when a source's task has been created. */
export function noteSourceStarted({ sources, at }: FleetState, { spec }: Task): void {
  const name = spec.type;
  const { stream = null, created = null, position = null, since = at, refused = 0 } = sources.get(name) ?? {};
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
