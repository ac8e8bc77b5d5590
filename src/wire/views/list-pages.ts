/** Schemas of the pages of the lists of tasks, proposals and agents. */
import { proposalStatuses, taskStatuses } from '../../domain/base/statuses.ts';
import { Type } from '../validation/schema.ts';
import {
  AgentViewSchema,
  Count,
  Counts,
  CountsOf,
  described,
  Described,
  Nullable,
  ProposalViewSchema,
  TaskViewSchema,
  type Shown,
} from './views.ts';
import { IndexValueSchema } from '../messages/task-index.ts';

const next = Nullable(
  Type.String(),
  'pass as `cursor`, with the same filter, for the next page; null on the last page',
);

export const COUNT_GROUPS_MAX = 1_000;

export const TasksPageSchema = Described('a page of tasks', {
  tasks: Type.Array(TaskViewSchema, described('tasks on this page, in the requested order')),
  total: Nullable(
    Type.Integer({ minimum: 0 }),
    'number of matching tasks; null if a text search had too many tasks to count, and in a list of the archive',
  ),
  next,
  unindexed: Type.Optional(
    Count(
      'with `where` or `by`, the number of otherwise matching tasks that were skipped because their index is missing or outdated; in the archive, it counts only this page',
    ),
  ),
  groups: Type.Optional(
    Type.Array(
      Type.Object({ value: IndexValueSchema, count: Count('number of tasks with this value') }),
      described('only with `by`: the 1,000 most frequent values, the most frequent first'),
    ),
  ),
  byStatus: CountsOf(taskStatuses, 'all tasks in memory and all cold tasks by status, ignoring the filter'),
  byType: Counts('all tasks in memory and all cold tasks by type, ignoring the filter'),
  unlisted: Type.Optional(
    Count(
      'in a past state with over a million cold tasks, the number of those that may match; neither the list nor its total has them',
    ),
  ),
  archivedRuns: Type.Optional(
    Count('all runs in the archive, ignoring the filter; absent if there are none'),
  ),
});
export type TasksPage = Shown<typeof TasksPageSchema>;

export const ProposalsPageSchema = Described('a page of proposals', {
  proposals: Type.Array(ProposalViewSchema, described('proposals on this page, in the requested order')),
  total: Count('number of matching proposals'),
  next,
  byStatus: CountsOf(proposalStatuses, 'all retained proposals by status, ignoring the filter'),
});
export type ProposalsPage = Shown<typeof ProposalsPageSchema>;

export const AgentsPageSchema = Described('a page of agents', {
  agents: Type.Array(AgentViewSchema, described('agents on this page, ordered by id')),
  total: Count('number of matching agents'),
  next,
});
export type AgentsPage = Shown<typeof AgentsPageSchema>;
