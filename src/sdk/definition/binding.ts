/** A definition with its handler and hook. This file reads the option `tasks`, in which a plain function gets a definition too. */
import type { FieldProblem } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { HANDLERS_MAX } from '../../domain/versions/versions.ts';
import { positiveNumber } from '../options/option-values.ts';
import type { Handler } from '../tasks/handler.ts';
import { hasInstances, newDefinition, untypedRules, type Definition } from './definition.ts';
import { bindingKey } from './keys.ts';
import { isOfUnnamedRelease, mixedReleasesText, UNNAMED_RELEASE } from './releases.ts';
import { VERSION } from '../version.ts';

/** The name of the handler of all other types. */
export const ANY_TYPE = '*';

export interface Binding {
  /** The name under which an agent lists it. That may differ from the definition's, and so may `version`. */
  readonly type: string;
  readonly version: number;
  readonly definition: Definition;
  readonly handler: Handler;
  /** Runs `onFailure`, as the type `TYPE:failed`. */
  readonly hook?: Pick<Binding, 'definition' | 'handler'> | undefined;
  /** What an agent with this binding needs too: the bindings of `TYPE:actor` or `TYPE:refused`. */
  readonly companions?: readonly Binding[] | undefined;
  /** It is such a binding, or that of a hook. */
  readonly isCompanion?: true;
}

/** A handler and its task type, for the `tasks` list of `joinFleet`. */
export interface TaskHandler {
  /** The name given to `defineTask`. */
  readonly type: string;
  readonly handler: Handler;
  /** The version that the agent announces for the type. Default: that of the type that made `handler`, or 1. */
  readonly version?: number;
}

export type Listed = readonly TaskHandler[] | Readonly<Record<string, Handler>> | undefined;

/**
 * The result of `handle`. The function leads to the binding, which so survives in `{ order: item.handler }`. So does the item, for
 * `{ ...item, handler: wrapper }`.
 */
export function listItem(binding: Binding): TaskHandler {
  const { type, handler, version } = binding;
  return Object.assign({ type, handler, version }, { [bindingKey]: binding });
}

/** Whether the agent runs the very function that `handle` has made, and so neither a wrapper nor a bare handler. */
export function isUnwrapped({ handler, definition, isCompanion }: Binding): boolean {
  return isCompanion === true || (bindingKey in handler && definition.kind !== 'handler');
}

export function isTaskHandler(given: unknown): given is TaskHandler {
  return isRecord(given) && typeof given['type'] === 'string' && typeof given['handler'] === 'function';
}

function declaredIn(item: TaskHandler): Binding | undefined {
  const declaredBy = (holder: object): Binding | undefined =>
    (holder as { readonly [bindingKey]?: Binding })[bindingKey];
  return declaredBy(item.handler) ?? declaredBy(item);
}

function releaseOf(item: TaskHandler): string {
  if (isOfUnnamedRelease(item.handler) || isOfUnnamedRelease(item)) return UNNAMED_RELEASE;
  return declaredIn(item)?.definition.release ?? VERSION;
}

function otherRelease(field: string, item: TaskHandler): FieldProblem {
  return { field, message: mixedReleasesText(releaseOf(item), VERSION) };
}

function bindingOf(item: TaskHandler): Binding {
  const { type, handler } = item;
  const declared = declaredIn(item);
  const definition = declared?.definition ?? newDefinition('handler', type, untypedRules);
  const version = item.version ?? declared?.version ?? definition.version;
  return { ...declared, type, version, definition, handler };
}

/** The bindings that the option `tasks` lists. Each problem goes to `fields`. */
export function bindingsIn(tasks: Listed = {}, fields: FieldProblem[]): Binding[] {
  if (Array.isArray(tasks)) return bindingsInList(tasks, fields);
  if (!isRecord(tasks)) {
    fields.push({ field: 'tasks', message: 'must be a list of handlers, or an object of them by type' });
    return [];
  }
  const bindings: Binding[] = [];
  for (const [type, handler] of Object.entries(tasks))
    if (typeof handler !== 'function') fields.push({ field: `tasks.${type}`, message: 'must be a function' });
    else if (releaseOf({ type, handler }) !== VERSION)
      fields.push(otherRelease(`tasks.${type}`, { type, handler }));
    else bindings.push(bindingOf({ type, handler }));
  for (const type of inheritedNames(tasks))
    fields.push({ field: `tasks.${type}`, message: 'is inherited: pass the handlers in a plain object' });
  return bindings;
}

/** Such as the methods of a class, which would handle no tasks. */
function inheritedNames(object: object): string[] {
  const parent = Reflect.getPrototypeOf(object);
  if (parent === null) return [];
  const names = Object.getOwnPropertyNames(parent).filter((name) => !(name in Object.prototype));
  return [...names, ...inheritedNames(parent)];
}

function bindingsInList(items: readonly unknown[], fields: FieldProblem[]): Binding[] {
  const bindings: Binding[] = [];
  for (const [i, item] of items.entries()) {
    const field = `tasks.${i}`;
    if (!isTaskHandler(item)) fields.push({ field, message: "must be the result of a task type's `handle`" });
    else if (releaseOf(item) !== VERSION) fields.push(otherRelease(field, item));
    else if (item.version !== undefined && positiveNumber(item.version) !== null)
      fields.push({ field: `${field}.version`, message: 'must be a whole number, 1 or more' });
    else {
      const added = bindingOf(item);
      const message = conflictOf(
        added,
        bindings.filter(({ type }) => type === added.type),
      );
      if (message === null) bindings.push(added);
      else fields.push({ field, message });
    }
  }
  return bindings;
}

/** Why a binding cannot be listed beside these others of its type, or null. */
function conflictOf(added: Binding, others: readonly Binding[]): string | null {
  if (others.length === 0) return null;
  const { type, version } = added;
  const definitions = [added, ...others].map((each) => each.definition);
  const second = `is a second handler for ${type}`;
  if (type === ANY_TYPE) return `${second}, which has no versions`;
  if (definitions.some(hasInstances))
    return `${second}: list only the newest version of an actor or a machine, which migrates the stored state`;
  if (definitions.some(({ source }) => source !== undefined))
    return `${second}: a source has one handler, and a name that no other type has`;
  if (others.some((each) => each.version === version))
    return `${second} with version ${version}: give the newer code a higher version`;
  return others.length < HANDLERS_MAX ? null : `exceeds the limit of ${HANDLERS_MAX} versions of ${type}`;
}
