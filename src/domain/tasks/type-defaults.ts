/**
 * A type's defaults apply to each of its tasks, and the submitter's own options win. The leader adds fixed defaults itself. Otherwise the
 * task keeps a list of its own options, and its first agent hands it back with the defaults (`reports/decide-defaults.ts`).
 */
import { getOrMake } from '../../lib/get-or-make.ts';
import { given } from '../base/fields.ts';
import type { FleetState } from '../base/state.ts';
import { valueBytes } from '../base/value-bytes.ts';
import { currentAnnouncement } from '../types/known-types.ts';
import { inheriting } from './inherit-carried.ts';
import { DEFAULT_PRIORITY, type TaskOptionValues } from './options.ts';
import { storedOptionsIn, type StoredOptions } from './stored-options.ts';
import type { DefaultedSpec, TaskRequest } from './task-spec.ts';
import type { Attachments } from '../base/message-fields.ts';
import { withSubmitter } from '../base/submitter.ts';
import type { CarriedFields } from '../base/carried.ts';

/** They decide whether a submit creates a task, so they cannot be added to one that exists. */
const identityOptions = ['name', 'once', 'replaces', 'idempotencyKey'] as const;

type AnyRequest = TaskRequest<unknown>;

export function ownOptionsOf(request: AnyRequest): readonly string[] {
  if (typeof request.own === 'object') return request.own;
  const own = Object.keys(request.options ?? {});
  if (request.priority !== DEFAULT_PRIORITY) own.push('priority');
  if (request.requiredCapabilities.length > 0) own.push('requiredCapabilities');
  for (const name of nullableOptions) if ((request[name] ?? null) !== null) own.push(name);
  return own.length === 0 ? none : own;
}

/** Most tasks keep this list until they end. */
const none: readonly string[] = [];

const nullableOptions = [
  'target',
  'maxRetries',
  'runTimeoutMs',
  'delayMs',
  'runAt',
  'idempotencyKey',
  'traceparent',
] as const;

/** Null if there are none to add, and `computed` if only an agent can tell. */
export function defaultsFor(state: FleetState, request: AnyRequest): TaskOptionValues | 'computed' | null {
  if (request.own === 'all') return null;
  // The leader submits hooks and the tasks of sources by itself, and a statechart decides the options of its actors.
  if ((request.failure ?? request.source ?? request.parent?.actor) !== undefined) return null;
  const current = state.types.get(request.type)?.announcements.at(-1);
  // A bare function may be a wrapper around a handler that has defaults.
  return current === undefined || current.definition.kind === 'handler'
    ? 'computed'
    : (current.definition.defaults ?? null);
}

/**
 * Adds the fixed defaults, or else lists the request's own options before it inherits others. `mayIdentify`: its name and key have not been
 * looked up yet. A request that cannot take the defaults is left to its agent, and then fails with the reason.
 */
export function withDefaults<Request extends AnyRequest>(
  state: FleetState,
  request: Request,
  { mayIdentify }: { readonly mayIdentify: boolean },
  defaults = defaultsFor(state, request),
): Request {
  if (defaults === null) return request;
  const own = ownOptionsOf(request);
  if (defaults === 'computed') return request.own === own ? request : { own, ...request };
  const added = addedDefaults(defaults, own, request.options);
  if (identityIn(added) !== undefined && !(mayIdentify && canIdentify(request, added)))
    return { ...request, own };
  const { delayMs, runAt, idempotencyKey } = added;
  const changes = { ...changesFor(added, request.options), ...given({ delayMs, runAt, idempotencyKey }) };
  return { ...request, ...changes, own: 'all' };
}

function canIdentify({ options, approval }: AnyRequest, added: TaskOptionValues): boolean {
  const { name, once, replaces } = { ...options, ...added };
  return name === undefined ? once !== true && replaces !== true : replaces !== true || approval === null;
}

/** The first option among these that only a submitter can give to a task. */
export function identityIn(options: TaskOptionValues): string | undefined {
  return identityOptions.find((name) => options[name] !== undefined);
}

/** The task that a message starts has the name and `once` of its message, and takes no other option of its identity from its type. */
export function startedByMessage<Payload>(
  message: CarriedFields & Pick<Attachments, 'submitter' | 'routed'> & { readonly once?: true },
  task: TaskRequest<Payload>,
): TaskRequest<Payload> {
  const start = message.once === true ? { ...task, options: { ...task.options, once: true } } : task;
  const routedAt = message.routed?.at;
  const dated = routedAt === undefined ? start : { routedAt, ...start };
  const request = withSubmitter(inheriting(message, dated), message.submitter);
  if (start.own === 'all') return request;
  return { ...request, own: [...new Set([...ownOptionsOf(start), ...identityOptions])] };
}

/** The defaults that neither are among the submitter's options, nor conflict with one. */
export function addedDefaults(
  defaults: TaskOptionValues,
  own: readonly string[],
  { daemon, once, replaces }: StoredOptions = {},
): TaskOptionValues {
  const overruled = new Set(own);
  const overrule = (isOverruled: boolean, ...names: (keyof TaskOptionValues)[]): void => {
    if (isOverruled) for (const name of names) overruled.add(name);
  };
  overrule(own.includes('delayMs') || own.includes('runAt'), 'delayMs', 'runAt');
  overrule(own.includes('runTimeoutMs') || own.includes('expiresMs'), 'daemon');
  overrule(daemon !== undefined, 'runTimeoutMs', 'expiresMs');
  overrule(once === true, 'replaces');
  // `repeated-runs.ts` reads `once: false` from the type.
  overrule(replaces === true || defaults.once === false, 'once');
  overrule((overruled.has('replaces') ? replaces : defaults.replaces) !== true, 'maxDelayMs');
  return Object.fromEntries(Object.entries(defaults).filter(([name]) => !overruled.has(name)));
}

/** `options` may have inherited ones, over which the defaults win. */
export function changesFor(added: TaskOptionValues, options: StoredOptions | undefined): DefaultedSpec {
  const { priority, requiredCapabilities, target, maxRetries, runTimeoutMs, traceparent } = added;
  const changes = given({ priority, requiredCapabilities, target, maxRetries, runTimeoutMs, traceparent });
  const stored = storedOptionsIn(added as StoredOptions);
  if (stored === undefined) return changes;
  const carried = stored.carried && { ...options?.carried, ...stored.carried };
  // A task for each agent has an expiry that nobody gave.
  const { expiresMs: _, ...unlimited } = options ?? {};
  return {
    ...changes,
    options: { ...(stored.daemon === undefined ? options : unlimited), ...stored, ...given({ carried }) },
  };
}

export function fixedDefaultsOf(state: FleetState, type: string): TaskOptionValues | undefined {
  const defaults = currentAnnouncement(state, type)?.definition.defaults;
  return defaults === 'computed' ? undefined : defaults;
}

/** Upper bound of what the fixed defaults of this type add to a task. */
export function defaultsBytesOf(state: FleetState, type: string): number {
  const defaults = fixedDefaultsOf(state, type);
  return defaults === undefined ? 0 : getOrMake(measured, defaults, () => valueBytes({ options: defaults }));
}

const measured = new WeakMap<object, number>();
