/** Schemas for listing, awaiting and changing tasks that have been submitted. */
import { NAME_LENGTH_MAX } from '../../domain/base/workflow-bounds.ts';
import {
  FILTER_TEXT_MAX,
  FILTER_TEXTS_MAX,
  mapTaskFilters,
  TASK_CURSOR_MAX,
  taskSorts,
} from '../../domain/tasks/filters.ts';
import { Type, type Static } from '../validation/schema.ts';
import { taskStatuses } from '../../domain/base/statuses.ts';
import { Closed } from '../views/views.ts';
import {
  ChangeSchema,
  Count,
  Id,
  key,
  Ms,
  Name,
  order,
  page,
  preview,
  Text,
  TypeName,
  Version,
} from './fields.ts';
import { IndexFieldSchema } from './task-index.ts';

const FilterText = Type.String({ minLength: 1, maxLength: FILTER_TEXT_MAX });
const TimeBound = Type.Optional(Type.Union([FilterText, Type.Number({ minimum: 0 })]));
const FilterTexts = Type.Optional(
  Type.Union([FilterText, Type.Array(FilterText, { minItems: 1, maxItems: FILTER_TEXTS_MAX })]),
);
/** The fields of `TaskChoice`. */
export const taskChoice = {
  ...mapTaskFilters(({ value }) =>
    Type.Optional(value === 'id' ? Name : value === 'type' ? TypeName : FilterText),
  ),
  since: TimeBound,
  until: TimeBound,
  enteredBefore: TimeBound,
  onVersion: Type.Optional(Version),
  startVersion: Type.Optional(Version),
  diverged: Type.Optional(Type.Literal(true)),
  unread: Type.Optional(Type.Literal(true)),
  unfinished: Type.Optional(Type.Literal(true)),
  unindexed: Type.Optional(Type.Literal(true)),
  tag: FilterTexts,
  state: FilterTexts,
  /** `conditionsOf` checks the values. */
  where: Type.Optional(Type.Record(Type.String(), Type.Unknown())),
};
/** Fields that select tasks. */
const taskFilter = {
  ...taskChoice,
  status: Type.Optional(Type.Enum([...taskStatuses])),
};
/** A change to all matching tasks, applied in batches. `src/runtime/reads/indexes/selection.ts` checks the combination of fields. */
const bulkFields = {
  ids: Type.Optional(Type.Array(Id, { minItems: 1, maxItems: 1_000 })),
  ...taskFilter,
  /** Selects every task, instead of a filter. */
  all: Type.Optional(Type.Literal(true)),
  /** Counts the matching tasks without changing them. */
  dryRun: Type.Optional(Type.Boolean()),
  /** Tasks changed after this ledger sequence are skipped. */
  before: Type.Optional(Count),
  skipUnindexed: Type.Optional(
    Type.Boolean({
      description: 'with where: go ahead although open tasks are unindexed, and leave those out',
    }),
  ),
  key,
};
const cleanup = Type.Optional(
  Type.Boolean({ description: 'in a fleet that a restore holds: let runs that have begun clean up' }),
);
export const BulkSchema = Closed({
  ...bulkFields,
  cleanup,
  force: Type.Optional(
    Type.Boolean({
      description:
        'cancel without cleanups or last tries; include actors, if the selection has ids, a type, a name, a tag, a group or all',
    }),
  ),
});
export type BulkMessage = Static<typeof BulkSchema>;
const askAgain = Type.Optional(
  Type.Boolean({ description: 'open a new vote for a task whose vote expired without a rejecting ballot' }),
);
const despiteHook = Type.Optional(
  Type.Boolean({
    description: 'retry a task although its onFailure is open or has begun a step, which may undo its work',
  }),
);
export const BulkRetrySchema = Closed({
  ...bulkFields,
  despiteHook,
  askAgain,
  now: Type.Optional(
    Type.Boolean({ description: 'instead of retrying failed tasks, end the pauses between tries' }),
  ),
});
export type AnyBulkMessage = BulkMessage & Static<typeof BulkRetrySchema>;
export const BulkDeleteInputSchema = Closed({ ...bulkFields, force: BulkSchema.properties.force });
export const BulkDeleteSchema = Closed({ ...BulkDeleteInputSchema.properties, delete: Type.Literal(true) });
export const CancelSchema = Closed({
  ...ChangeSchema.properties,
  cleanup,
  force: Type.Optional(
    Type.Boolean({
      description:
        'end it now, without waiting for its cleanup or for its handler to stop; an actor that has a state needs it; dismisses an unfinished run',
    }),
  ),
  delete: Type.Optional(
    Type.Boolean({ description: 'instead of cancelling an open task, delete an ended one' }),
  ),
});
export const RetrySchema = Closed({
  id: Id,
  despiteHook,
  fresh: Type.Optional(
    Type.Boolean({ description: 'discard its saved values and cancel its open children' }),
  ),
  skip: Type.Optional(Type.Boolean({ description: 'drop the message that made it fail' })),
  call: Type.Optional(
    Type.Integer({
      minimum: 1,
      maximum: Number.MAX_SAFE_INTEGER,
      description: 'with skip: drop this call of an actor, also while it runs or waits',
    }),
  ),
  from: Type.Optional(
    Type.String({
      minLength: 1,
      maxLength: NAME_LENGTH_MAX,
      description: 'forget this step and all that ended after it; the task may also be suspended',
    }),
  ),
  only: Type.Optional(
    Type.String({
      minLength: 1,
      maxLength: NAME_LENGTH_MAX,
      description: 'run this failed step again with the same key, and keep all others',
    }),
  ),
  askAgain,
  now: Type.Optional(
    Type.Boolean({ description: 'end its pause between tries, and those of the tasks that it waits for' }),
  ),
  finish: Type.Optional(
    Type.Boolean({ description: 'run the steps that a cancelled run has left undone, and go on' }),
  ),
  dryRun: Type.Optional(Type.Boolean({ description: 'change nothing, and reply with a plan' })),
  key,
});
export const RetryPlanSchema = Type.Object(
  {
    repeats: Type.Array(Type.String(), {
      description: 'the first 100 saved steps and waits that would be repeated',
    }),
    total: Type.Integer({ description: 'how many there are in all' }),
    descendants: Type.Integer({ description: 'how many failed descendants would be retried in place' }),
    votes: Type.Optional(Type.Integer({ description: 'how many new votes would be opened, if any' })),
    warnings: Type.Array(Type.String(), { description: 'why the retry may not help' }),
    hooked: Type.Optional(
      Type.Literal(true, {
        description: 'a failure hook may undo its work, so the retry must say that it is despite the hook',
      }),
    ),
    drops: Type.Optional(
      Type.Object(
        {
          call: Type.Integer({ description: 'its number' }),
          method: Type.Union([Type.String(), Type.Null()], { description: 'null if the call names none' }),
          steps: Type.Array(Type.String(), {
            description:
              'its first 100 steps and waits that have run or begun; their effects stay, unless they have an undo',
          }),
          total: Type.Integer({ description: 'how many there are in all' }),
        },
        { description: 'the call of an actor that would be dropped' },
      ),
    ),
  },
  { description: 'what the retry would do; only after a dry run' },
);
export const OutcomesSchema = Closed({
  ids: Type.Array(Id, { maxItems: 1_000 }),
  /** Waits up to this long for one of the tasks to end. The reply then lists only those that have ended. */
  waitMs: Type.Optional(Ms(60_000)),
});
export const TasksSchema = Closed({
  ...taskFilter,
  /** `open` matches every task that has not ended. */
  status: Type.Optional(Type.Enum([...taskStatuses, 'open'])),
  sort: Type.Optional(Type.Enum([...taskSorts])),
  archived: Type.Optional(Type.Boolean()),
  /** Lists no task, and has an exact total. */
  count: Type.Optional(Type.Boolean()),
  /** With `count`: also counts the tasks for each value of this indexed field. */
  by: Type.Optional(IndexFieldSchema),
  order,
  preview,
  ...page,
  cursor: Type.Optional(Text(TASK_CURSOR_MAX)),
});
export type TasksQuery = Static<typeof TasksSchema>;

/** With `latest`, a task that was continued gives its latest successor. */
export const OneTaskSchema = Closed({ id: Id, preview, latest: Type.Optional(Type.Boolean()) });
