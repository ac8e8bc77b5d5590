/** Gives an agent's handlers the versions from its configuration. */
import { invalidField } from '../../domain/base/errors.ts';
import { FIRST_VERSION } from '../../domain/versions/versions.ts';
import type { Handler, TaskHandler } from '../../index.ts';
import { integer } from '../input/values.ts';

type Handlers = Readonly<Record<string, Handler>>;

/** Throws `INVALID` for a version that is no whole number, or whose type has no handler of its own. */
export function withVersions(
  tasks: Handlers,
  versions: Readonly<Record<string, string>> | undefined,
): Handlers | TaskHandler[] {
  if (versions === undefined) return tasks;
  const parse = integer('type-version', { min: FIRST_VERSION });
  const parsed = new Map(Object.entries(versions).map(([type, text]) => [type, parse(text)]));
  for (const type of parsed.keys())
    if (!Object.hasOwn(tasks, type))
      throw invalidField('type-version', `names ${type}, for which this agent has no handler`);
  return Object.entries(tasks).map(([type, handler]) => {
    const version = parsed.get(type);
    return version === undefined ? { type, handler } : { type, handler, version };
  });
}
