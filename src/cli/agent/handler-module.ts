/** Handlers from a user's module. */
import { realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { invalidField } from '../../domain/base/errors.ts';
import type { Handler, TaskHandler } from '../../index.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { oneLine } from '../input/values.ts';
import { isTypeName, nameRules } from '../../lib/parse/name.ts';
import { optionsOfModule, type ModuleOptions } from './module-options.ts';
import { mixedReleasesText } from '../../sdk/definition/releases.ts';
import { VERSION } from '../../sdk/version.ts';

/** The functions that an agent runs. */
export interface HandlerSet extends ModuleOptions {
  readonly tasks: Readonly<Record<string, Handler>> | readonly TaskHandler[];
}

/** Throws `INVALID` if the module cannot be loaded or its exports are not valid handlers. */
export async function handlersOfModule(path: string): Promise<HandlerSet> {
  const exported = await load(path);
  const release = releaseLoadedBy(path) ?? VERSION;
  if (release !== VERSION) throw invalidField('module', `${mixedReleasesText(release, VERSION)} (${path})`);
  const options = optionsOfModule(exportsOf(exported));
  const { tasks, vote, whileLeading } = options;
  // An agent may vote or do leader-only work, and nothing else.
  const which = tasks === undefined && (vote ?? whileLeading) !== undefined ? null : wrongIn(tasks);
  if (which !== null) {
    throw invalidField(
      'module',
      `must export \`tasks\`: a record of functions by task type, or a list of handlers${which} (${path})`,
    );
  }
  for (const [name, value] of Object.entries({ vote, whileLeading }))
    if (value !== undefined && typeof value !== 'function')
      throw invalidField('module', `exports \`${name}\`, which must be a function (${path})`);
  return { ...options, tasks: tasks ?? {} };
}

type Exports = Readonly<Record<string, unknown>>;

/**
 * Looks a name up among the named exports or in the default export. Node passes CommonJS `module.exports` as the default export,
 * and a transpiled `export default` lies one level deeper.
 */
function exportsOf(module: Exports): (name: string) => unknown {
  const inner = Object(module['default']) as Exports;
  const places = [module, inner, Object(inner['default']) as Exports];
  return (name) => places.find((place) => place[name] !== undefined)?.[name];
}

async function load(path: string): Promise<Exports> {
  try {
    return (await import(pathToFileURL(resolve(path)).href)) as Exports;
  } catch (error) {
    const reason = oneLine(errorMessage(error));
    const advice = needsLoader(error)
      ? "; for TypeScript that Node cannot run, set NODE_OPTIONS='--import tsx'"
      : '';
    throw invalidField('module', `must be a JavaScript module that can be loaded: ${reason}${advice}`, error);
  }
}

/** The release of the project's copy of this package, if that has been loaded. A bare handler does not tell the join which one it uses. */
function releaseLoadedBy(path: string): string | undefined {
  try {
    const require = createRequire(realpathSync(path));
    return (require.cache[require.resolve('conclave')]?.exports as { VERSION?: string } | undefined)?.VERSION;
  } catch {
    // The project has no copy.
    return undefined;
  }
}

/** Node reads no JSX, and only the TypeScript that it can strip. */
function needsLoader(error: unknown): boolean {
  const { code } = Object(error) as Exports;
  return code === 'ERR_UNKNOWN_FILE_EXTENSION' || code === 'ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX';
}

/** A message suffix that describes the first problem, or null if `tasks` is valid. */
function wrongIn(tasks: unknown): string | null {
  if (typeof tasks !== 'object' || tasks === null) return '';
  for (const [key, each] of Object.entries(tasks) as [string, unknown][]) {
    const { type, handler } = Array.isArray(tasks) ? (Object(each) as Exports) : { type: key, handler: each };
    if (typeof handler !== 'function' || typeof type !== 'string')
      return `; tasks.${key} is not ${Array.isArray(tasks) ? "the result of a task type's `handle`" : 'a function'}`;
    if (type !== '*' && !isTypeName(type))
      return `; ${JSON.stringify(type)} is not ${nameRules.type.allowed}`;
  }
  return Object.keys(tasks).length === 0 ? '; it is empty' : null;
}
