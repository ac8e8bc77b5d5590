/** The task that the flags of `submit` or `schedule` describe. */
import { given } from '../../domain/base/fields.ts';
import type { TaskInput } from '../../index.ts';
import type { JsonOption } from './json-input.ts';
import { peopleOf, type PeopleOptions } from './people-options.ts';
import { taskOptionsOf } from './task-flags.ts';

export interface TaskFlagValues extends PeopleOptions {
  readonly payload?: JsonOption;
  readonly approval?: boolean;
}

export function taskOf(type: string, options: TaskFlagValues): TaskInput {
  const { payload, approval } = options;
  const people = peopleOf(options);
  const isGated = approval === true || Object.keys(people).length > 0;
  return {
    type,
    ...taskOptionsOf(options),
    ...given({ payload: payload?.value, approval: isGated ? people : undefined }),
  };
}
