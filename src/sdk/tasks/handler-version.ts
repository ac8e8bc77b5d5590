/** The version of a handler's code. It is kept on the function, so that it survives in a record such as `{ order: order.handle().handler }`. */
import {
  chooseVersion,
  FIRST_VERSION,
  higherHandlerKey,
  type TypeVersion,
  type TypeVersions,
} from '../../domain/versions/versions.ts';
import type { Handler } from './handler.ts';
import { processWide } from '../../lib/process-wide.ts';
import type { InputRules } from './stored-input.ts';
import type { AnnouncedSource } from '../../domain/base/source.ts';

/** A `MachineCheck`. Its parameters belong to the client, which imports this file. */
type InstanceCheck = (session: never, options: never) => unknown;

interface Code extends Omit<TypeVersion, 'type' | 'higher'> {
  /** The process's other handlers for the type, in ascending order of their versions. Only the lowest handler has this. */
  readonly higher?: readonly Handler[];
  readonly isActor?: true;
  /** For a handler of `defineTask`. */
  readonly input?: InputRules;
  /** For a handler of `defineTask`: whether its type has a time as `cleanupMs`. */
  readonly hasCleanup?: boolean;
  /** The option of that name, as the definition has given it. */
  readonly defaults?: object | ((payload: never) => object) | undefined;
  /** For an actor or a machine: checks the stored states of its instances. */
  readonly check?: InstanceCheck;
  /** The handler of the type's `TYPE:failed`. */
  readonly onFailure?: Handler;
  /** It is such a handler. */
  readonly isHook?: true;
  /** For the handler of a source, and for that of its refused messages. */
  readonly source?: AnnouncedSource;
  /** The handlers, by type, that an agent with this one needs too. */
  readonly companions?: Readonly<Record<string, Handler>>;
}

/** The same symbol in every copy of this package. */
const codeKey: unique symbol = Symbol.for('conclave.version');

/**
 * By type, the code of the machine whose handler this process made last. Machines had versions before agents announced them, so a
 * program may wrap such a handler in a plain function, and its tasks must still reach it.
 */
const machines = processWide('machineVersions', () => new Map<string, Code>());

/** The types for which this process has made the handler of an actor, which a program may have wrapped too. */
const actors = processWide('actorTypes', () => new Set<string>());

/** By type, the check of the actor or machine whose handler this process made last. */
const checks = processWide('instanceChecks', () => new Map<string, InstanceCheck | undefined>());

/** Undefined for a plain function. */
export function codeOf(handler: Handler): Code | undefined {
  return (handler as { readonly [codeKey]?: Code })[codeKey];
}

/** Leaves `handler` unchanged, since other types may share it. */
export function withCode<Given extends Handler>(handler: Given, code: Code | undefined): Given {
  if (code === undefined) return handler;
  const marked = ((task, context) => handler(task, context)) as Given;
  return Object.assign(marked, { [codeKey]: code });
}

export function withMachineCode<Given extends Handler>(type: string, handler: Given, code: Code): Given {
  machines.set(type, code);
  checks.set(type, code.check);
  return withCode(handler, code);
}

export function withActorCode<Given extends Handler>(
  type: string,
  handler: Given,
  code: Pick<Code, 'version' | 'check' | 'defaults' | 'onFailure'>,
): Given {
  actors.add(type);
  checks.set(type, code.check);
  return withCode(handler, { ...code, isActor: true });
}

/** Undefined unless it is the handler of an actor or a machine, or a plain function around one. */
export function instanceCheckOf(type: string, handler: Handler): InstanceCheck | undefined {
  const code = codeOf(handler);
  return code === undefined ? checks.get(type) : code.check;
}

/** Whether it is the handler of an actor, or a plain function around one. */
export function isOfActor(type: string, handler: Handler): boolean {
  const code = codeOf(handler);
  return code === undefined ? actors.has(type) : code.isActor === true;
}

/** Whether it is the handler of an actor or a machine, which continues from a stored state that it can migrate. */
export function migratesState(type: string, handler: Handler): boolean {
  const code = codeOf(handler);
  if (code === undefined) return machines.has(type) || actors.has(type);
  return code.digest !== undefined || code.isActor === true;
}

export function versionOf(handler: Handler): number {
  return codeOf(handler)?.version ?? FIRST_VERSION;
}

/** The entry for a type in a record of handlers: its lowest handler, which carries the others. Their versions must differ. */
export function withHigher(handlers: readonly [Handler, ...Handler[]]): Handler {
  const [lowest = handlers[0], ...higher] = handlers.toSorted((a, b) => versionOf(a) - versionOf(b));
  return higher.length === 0
    ? lowest
    : withCode(lowest, { ...codeOf(lowest), version: versionOf(lowest), higher });
}

/**
 * The handler that a process runs a task on. `entry` is the type's entry in `handlersOf`, and `ran` is the highest version that has run
 * the task, or null if it has not begun. Undefined if all handlers are too low.
 */
export function handlerFor(entry: Handler, ran: number | null): Handler | undefined {
  const version = chooseVersion(versionsOfEntry(entry), ran);
  return handlersIn(entry).find((each) => versionOf(each) === version);
}

/** The versions of a type's handlers. */
export function versionsOfEntry(entry: Handler): number[] {
  return handlersIn(entry).map(versionOf);
}

function handlersIn(entry: Handler): Handler[] {
  return [entry, ...(codeOf(entry)?.higher ?? [])];
}

/** The table in which the runtime finds every handler. */
export function handlerTableOf(handlers: Readonly<Record<string, Handler>>): Record<string, Handler> {
  const higher = Object.entries(handlers).flatMap(([type, entry]) =>
    (codeOf(entry)?.higher ?? []).map((each) => [higherHandlerKey(type, versionOf(each)), each] as const),
  );
  return { ...handlers, ...Object.fromEntries(higher) };
}

interface ListItem {
  readonly handler: Handler;
  readonly version?: number;
  readonly [codeKey]?: Code | undefined;
}

/** The result of `handle`. It has the function's code too, which so survives in `{ ...item, handler: wrapper }`. */
export function listItem<Given extends Handler>(
  type: string,
  handler: Given,
  version: number,
): { readonly type: string; readonly handler: Given; readonly version: number } {
  return Object.assign({ type, handler, version }, { [codeKey]: codeOf(handler) });
}

/** The handler of an item in a list of `tasks`, with all that the item declares. */
export function listedHandler({ handler, version, [codeKey]: declared }: ListItem): Handler {
  const own = codeOf(handler);
  const code = own ?? declared;
  if (version !== undefined && version !== code?.version) return withCode(handler, { ...code, version });
  return own === undefined ? withCode(handler, declared) : handler;
}

/** Adds the handlers that run the promises and callbacks of machines. */
export function withCompanions(
  handlers: Readonly<Record<string, Handler>>,
): Readonly<Record<string, Handler>> {
  const companions = Object.entries(handlers).flatMap(([type, handler]) =>
    typeof handler === 'function'
      ? Object.entries((codeOf(handler) ?? machines.get(type))?.companions ?? {})
      : [],
  );
  return companions.length === 0 ? handlers : { ...Object.fromEntries(companions), ...handlers };
}

/** What an agent with these handlers announces. */
export function versionsOfHandlers(handlers: Readonly<Record<string, Handler>>): TypeVersions {
  return Object.entries(handlers).flatMap(([type, handler]) => {
    const code = codeOf(handler) ?? machines.get(type);
    const { version = FIRST_VERSION, digest, higher } = code ?? {};
    if (version === FIRST_VERSION && digest === undefined && higher === undefined) return [];
    return {
      type,
      version,
      ...(digest !== undefined && { digest }),
      ...(higher && { higher: higher.map(versionOf) }),
    };
  });
}
