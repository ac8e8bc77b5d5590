/** The argument of the commands that read one task: its id, or its name. */
import { Argument } from 'commander';
import { ConclaveError } from '../../domain/base/errors.ts';
import { NAME_LENGTH_MAX } from '../../domain/base/workflow-bounds.ts';
import { namesAndRest } from '../../lib/name-list.ts';
import { isRecordId } from '../../lib/parse/id.ts';
import type { Connected } from '../fleet-connection.ts';
import { recordId, text } from './values.ts';

/** Tasks of one name that are compared, newest first. */
const COMPARED_MAX = 100;
const TYPES_NAMED_MAX = 5;

export function taskArgument(): Argument {
  const parse = text('id', { min: 1, max: NAME_LENGTH_MAX });
  return new Argument('<id>', 'task id, or the name of a task').argParser((given) => parse(given.trim()));
}

/** Calls `action` with the id of the task that the argument means. */
export function onTask<Rest extends readonly unknown[]>(
  action: (connected: Connected, id: string, ...rest: Rest) => Promise<void>,
): (connected: Connected, given: string, ...rest: Rest) => Promise<void> {
  return async (connected, given, ...rest) => action(connected, await idOf(connected, given), ...rest);
}

/** A name means the latest task that has it. Anything else is taken for an id, so that the fleet says why it has no such task. */
async function idOf({ fleet }: Connected, given: string): Promise<string> {
  if (isRecordId(given)) return recordId('id')(given);
  const filter = { name: given, order: 'newest', limit: COMPARED_MAX } as const;
  const tasks = await fleet.tasks(filter).then(
    (page) => page.tasks,
    (error: unknown) => {
      // A leader before 0.3.0 has no names.
      if (error instanceof ConclaveError && error.code === 'INVALID') return [];
      throw error;
    },
  );
  const types = [...new Set(tasks.map(({ type }) => type))];
  if (types.length <= 1) return tasks[0]?.id ?? recordId('id')(given);
  throw new ConclaveError(
    'CONFLICT',
    `tasks of several types are named ${given} (${namesAndRest(types, types.length, TYPES_NAMED_MAX)}): \`conclave tasks --name\` lists their ids`,
  );
}
