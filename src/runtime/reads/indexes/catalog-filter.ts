/** What a list selects tasks by, in memory and among the cold ones. */
import type { ResolvedChoice } from '../../../domain/tasks/filters.ts';
import type { TasksQuery } from '../../../wire/messages/tasks.ts';

export type CatalogFilter = ResolvedChoice & Readonly<Pick<TasksQuery, 'status'>>;
