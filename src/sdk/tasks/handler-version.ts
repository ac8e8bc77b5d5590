/** The version of a handler's code. It is kept on the function, so that it survives in a record such as `{ order: order.handle().handler }`. */
import { FIRST_VERSION, type TypeVersion, type TypeVersions } from '../../domain/versions/versions.ts';
import type { AnyHandler } from './handler.ts';
import { processWide } from './process-wide.ts';

interface Code extends Omit<TypeVersion, 'type'> {
  /** The handlers, by type, that an agent with this one needs too. */
  readonly companions?: Readonly<Record<string, AnyHandler>>;
}

/** The same symbol in every copy of this package. */
const codeKey: unique symbol = Symbol.for('conclave.version');
const originalKey: unique symbol = Symbol.for('conclave.original');

export type UserFunction = (...args: never[]) => unknown;

/**
 * By type, the code of the machine whose handler this process made last. Machines had versions before agents announced them, so a
 * program may wrap such a handler in a plain function, and its tasks must still reach it.
 */
const machines = processWide('machineVersions', () => new Map<string, Code>());

/** Undefined for a plain function. */
export function codeOf(handler: AnyHandler): Code | undefined {
  return (handler as { readonly [codeKey]?: Code })[codeKey];
}

/** The function that the user wrote, beneath Conclave's wrappers. */
export function originalOf(handler: UserFunction): UserFunction {
  return (handler as { readonly [originalKey]?: UserFunction })[originalKey] ?? handler;
}

export function asWrapperOf<Given extends AnyHandler>(wrapped: UserFunction, wrapper: Given): Given {
  return Object.assign(wrapper, { [originalKey]: originalOf(wrapped) });
}

/** Leaves `handler` unchanged, since other types may share it. */
export function withCode<Given extends AnyHandler>(handler: Given, code: Code | undefined): Given {
  if (code === undefined) return handler;
  const marked = ((task, context) => handler(task, context)) as Given;
  return Object.assign(asWrapperOf(handler, marked), { [codeKey]: code });
}

export function withMachineCode<Given extends AnyHandler>(type: string, handler: Given, code: Code): Given {
  machines.set(type, code);
  return withCode(handler, code);
}

/** The handler of an item in a list of `tasks`, with the item's version. */
export function listedHandler({ handler, version }: { handler: AnyHandler; version?: number }): AnyHandler {
  const code = codeOf(handler);
  return version === undefined || version === code?.version
    ? handler
    : withCode(handler, { ...code, version });
}

/** Adds the handlers that run the promises and callbacks of machines. */
export function withCompanions(
  handlers: Readonly<Record<string, AnyHandler>>,
): Readonly<Record<string, AnyHandler>> {
  const companions = Object.entries(handlers).flatMap(([type, handler]) =>
    typeof handler === 'function'
      ? Object.entries((codeOf(handler) ?? machines.get(type))?.companions ?? {})
      : [],
  );
  return companions.length === 0 ? handlers : { ...Object.fromEntries(companions), ...handlers };
}

/** What an agent with these handlers announces. */
export function versionsOfHandlers(handlers: Readonly<Record<string, AnyHandler>>): TypeVersions {
  return Object.entries(handlers).flatMap(([type, handler]) => {
    const code = codeOf(handler) ?? machines.get(type);
    const isDefault = code === undefined || (code.version === FIRST_VERSION && code.digest === undefined);
    return isDefault
      ? []
      : { type, version: code.version, ...(code.digest !== undefined && { digest: code.digest }) };
  });
}
