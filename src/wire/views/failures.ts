/** Schemas of the `failures` operation: failed tasks, grouped by type and root cause. */
import { page } from '../messages/fields.ts';
import { taskChoice } from '../messages/tasks.ts';
import { Type, type Static } from '../validation/schema.ts';
import {
  causeFields,
  Closed,
  Count,
  described,
  Described,
  Flag,
  Nullable,
  TaskViewSchema,
  Text,
  Time,
  type Shown,
} from './views.ts';

export const FailuresSchema = Closed({ ...taskChoice, limit: page.limit });
export type FailuresQuery = Static<typeof FailuresSchema>;

export const FailureGroupSchema = Closed({
  cause: Text('id of the group; as the filter `cause`, it selects these tasks'),
  type: Text('task type'),
  rootCause: Described('the innermost error of the example', causeFields),
  count: Count('matching failed tasks in the group'),
  firstAt: Time('when the first of them failed'),
  lastAt: Time('when the latest of them failed'),
  /** The latest of them, with only its last attempt. */
  example: TaskViewSchema,
});
export type FailureGroup = Shown<typeof FailureGroupSchema>;

export const FailuresViewSchema = Described('retained failed tasks, by type and root cause', {
  groups: Type.Array(
    FailureGroupSchema,
    described('largest first; each example is the latest task of its group, with only its last attempt'),
  ),
  total: Count('matching failed tasks'),
  unlisted: Count('how many of them are in groups that are not listed'),
  isComplete: Flag('false if the search reached its limit, so that older failures are not counted'),
  since: Nullable(Type.Number(), 'the filter `since` as a time'),
  until: Nullable(Type.Number(), 'the filter `until` as a time'),
});
export type FailuresView = Shown<typeof FailuresViewSchema>;
