/** Schemas of the `failures` operation: failed tasks and the rejected calls of actors, grouped by type and root cause. */
import { UNKNOWN_METHOD } from '../../domain/base/ended-calls.ts';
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

export const RejectedActorSchema = Closed({
  id: Text("id of the actor's task"),
  name: Nullable(Type.String(), 'its name'),
  count: Count('its rejections in this group'),
  unawaited: Count('how many of them no caller awaited'),
  lastAt: Time('when the latest of them was rejected'),
  call: Count('number of that call'),
  reminder: Type.Optional(Text('the name of the reminder, if that call was one')),
});

export type RejectedActor = Shown<typeof RejectedActorSchema>;

const RejectedCallsSchema = Described('only in a group of rejected calls, which cannot be retried', {
  method: Text(`the method; ${UNKNOWN_METHOD} for all calls that name none`),
  unawaited: Count(
    'how many of the rejections no caller awaited, as with a one-way call or a reminder; only these add to `total`',
  ),
  actors: Count('matching actors of which a rejection is kept; a large group keeps only its latest'),
  call: Count("number of the example's latest rejected call"),
  version: Count('the version that rejected it'),
  reminder: Type.Optional(Text('the name of the reminder, if that call was one')),
  latest: Type.Optional(
    Type.Array(
      RejectedActorSchema,
      described('only if no other group matches: up to `limit` of the `actors`, the latest rejection first'),
    ),
  ),
  isPartial: Type.Optional(
    Flag('present if the group had no capacity for further actors, which `actors` does not count'),
  ),
});

/** The latest failed tasks of a group whose steps and versions are counted. */
export const PLACES_SAMPLE = 250;
export const PLACES_MAX = 5;

const PlaceSchema = Closed({
  step: Nullable(Type.String(), 'the step that failed, with # for each number or id; null if no step did'),
  version: Nullable(Type.Integer(), 'the version that ran the tasks; null if none did'),
  count: Count('how many of those tasks failed there'),
});

export const FailureGroupSchema = Closed({
  cause: Text('id of the group; as the filter `cause`, it selects these tasks or calls'),
  type: Text('task type'),
  rootCause: Described('the innermost error of the example', causeFields),
  count: Count('matching failed tasks, or rejected calls, in the group'),
  firstAt: Time('when the first of them failed'),
  lastAt: Time('when the latest of them failed'),
  /** The latest of them, with only its last attempt. For calls it is their actor, and `error` is that of its rejection. */
  example: TaskViewSchema,
  places: Type.Optional(
    Type.Array(
      PlaceSchema,
      described(
        `the ${PLACES_MAX} steps at which the latest ${PLACES_SAMPLE} tasks failed most often; absent for rejected calls`,
      ),
    ),
  ),
  rejected: Type.Optional(RejectedCallsSchema),
});
export type FailureGroup = Shown<typeof FailureGroupSchema>;

export const FailuresViewSchema = Described(
  'retained failed tasks and rejected calls, by type and root cause',
  {
    groups: Type.Array(
      FailureGroupSchema,
      described(
        'the groups, sorted by their share of `total` and then by size; each example is the latest task of its group, with only its last attempt',
      ),
    ),
    retrying: Type.Optional(
      Type.Array(
        FailureGroupSchema,
        described(
          'the open tasks whose step or handler has failed and is being retried, the largest group first; absent if there are none, and not part of `total`',
        ),
      ),
    ),
    total: Count('matching failed tasks, and rejected calls that no caller awaited'),
    rejected: Type.Optional(
      Described('matching rejected calls; absent if none can match', {
        count: Count('all of them'),
        unawaited: Count('those that are part of `total`'),
        unlisted: Count('those in groups that are not listed'),
        isComplete: Flag(
          'false if the filter might match actors whose rejections are no longer kept one by one',
        ),
      }),
    ),
    unlisted: Count('how many of `total` are in groups that are not listed'),
    unindexed: Type.Optional(
      Count(
        'only with `where`: the tasks of any status that match the rest of the filter, and are unindexed',
      ),
    ),
    isComplete: Flag('false if the search reached its limit, so that older failures are not counted'),
    since: Nullable(Type.Number(), 'the filter `since` as a time'),
    until: Nullable(Type.Number(), 'the filter `until` as a time'),
  },
);
export type FailuresView = Shown<typeof FailuresViewSchema>;
