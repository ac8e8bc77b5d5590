/** The event by which a task's code adds tags. Unlike a saved value, it does not turn a plain task into a run. */
import { defineModel } from '../base/feature-model.ts';
import type { TaskId } from '../base/ids.ts';

export interface TagEvents {
  /** `tags` are only those that are new among its own. */
  'task.tagged': { readonly id: TaskId; readonly tags: readonly string[] };
}

export const tagsModel = defineModel<TagEvents, object>()({
  events: { 'task.tagged': { about: 'task', kind: 'task.tagged' } },
  state: {},
});
