/**
 * Private exports that the previous release's tests import, and that have since moved or been renamed. Empty this at each release.
 *
 * Each former file lists the files that have its exports now, as in `'src/old.ts': { 'src/new.ts': ['kept', 'renamed as former'] }`.
 * Files in `src/python` are listed in the same way.
 */
export const movedImports: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {
  'src/cli/commands/tasks.ts': { 'src/cli/commands/task.ts': ['taskText'] },
  'src/domain/placement/pending-task.ts': {
    'src/domain/placement/eligibility/requirement.ts': ['requirementOf'],
  },
};
