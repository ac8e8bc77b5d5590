/**
 * Deliberately broken rules of safety. `make mutants` applies each change to a copy of the repository, runs the tests that guard the
 * rule, and fails if they still pass.
 */
import { appends } from './appends.ts';
import { approvals } from './approvals.ts';
import { callers } from './callers.ts';
import { cancellation } from './cancellation.ts';
import { coldRows } from './cold-rows.ts';
import { history } from './history.ts';
import { messages } from './messages.ts';
import type { Mutant } from './mutant.ts';
import { permissions } from './permissions.ts';
import { python } from './python.ts';
import { sources } from './sources.ts';
import { sealing } from './sealing.ts';
import { tasks } from './tasks.ts';
import { undos } from './undos.ts';
import { values } from './values.ts';
import { workflows } from './workflows.ts';

export const mutants: readonly Mutant[] = [
  ...appends,
  ...history,
  ...tasks,
  ...values,
  ...coldRows,
  ...workflows,
  ...cancellation,
  ...undos,
  ...messages,
  ...sources,
  ...approvals,
  ...permissions,
  ...sealing,
  ...python,
  ...callers,
];
