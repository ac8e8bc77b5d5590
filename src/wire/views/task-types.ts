/** Schemas of the `types` operation: the definition, recent outcomes and durations of each task type. */
import { TYPES_WINDOW_MS_MAX, TYPES_WINDOW_MS_MIN } from '../../domain/tasks/durations.ts';
import { page, TypeName } from '../messages/fields.ts';
import { Type, type Static } from '../validation/schema.ts';
import { Closed, Count, described, Described, Nullable, Text, Time, type Shown } from './views.ts';
import { viewedTypeSchemas } from '../messages/announced-types.ts';

export const TypesSchema = Closed({
  type: Type.Optional(TypeName),
  windowMs: Type.Optional(Type.Integer({ minimum: TYPES_WINDOW_MS_MIN, maximum: TYPES_WINDOW_MS_MAX })),
  limit: page.limit,
});
export type TypesQuery = Static<typeof TypesSchema>;

export const Quantiles = (description: string) =>
  Nullable(Closed({ p50: Count('median'), p95: Count('95th percentile') }), description);

/** The most agents that a row names. */
export const TYPE_AGENTS_MAX = 10;

const { type: _, version: __, lowerVersions: ___, ...definitionFields } = viewedTypeSchemas;

export const TypeViewSchema = Closed({
  type: Text('task type'),
  open: Count('tasks that have not ended'),
  pending: Count('tasks that wait for an agent now'),
  running: Count('tasks that are assigned or running now'),
  completed: Count('tasks that completed in the window'),
  failed: Count('tasks that failed in the window, and have not been retried since'),
  completedPerMinute: Type.Number(described('completed tasks per minute of the window')),
  failedPerMinute: Type.Number(described('failed tasks per minute of the window')),
  waitingMs: Quantiles('time until the first attempt, to within 5 %; null if none began in the window'),
  runMs: Quantiles('run time of completed and failed tasks, to within 5 %; null if there were none'),
  calls: Type.Optional(Count('calls that its actors ended in the window; only for a type of actors')),
  rejectedCalls: Type.Optional(
    Count('how many of those were rejected, whether or not a caller awaited them'),
  ),
  ...definitionFields,
  versions: Type.Optional(
    Type.Array(
      Type.Integer(),
      described('the versions that agents run now, or ran last, in ascending order'),
    ),
  ),
  agents: Type.Optional(
    Type.Array(Type.String(), described(`up to ${TYPE_AGENTS_MAX} of the agents in service that handle it`)),
  ),
  agentCount: Type.Optional(Count('agents in service that handle it')),
});
export type TypeView = Shown<typeof TypeViewSchema>;

export const TypesViewSchema = Described('recent outcomes and durations, by task type', {
  types: Type.Array(
    TypeViewSchema,
    described('most failures first, then most rejected calls, then the busiest'),
  ),
  total: Count('number of types, including those that are not listed'),
  from: Time('start of the window: a full minute, or later if the tasks before that are no longer retained'),
  to: Time('end of the window'),
});
export type TypesView = Shown<typeof TypesViewSchema>;
