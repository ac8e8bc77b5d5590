/** The version of a handler's code. It is kept on the function, so that it survives in a record such as `{ order: order.handle().handler }`. */
import { FIRST_VERSION, type TypeVersions } from '../domain/versions/versions.ts';
import type { Handler } from './handler.ts';

/** The same symbol in every copy of this package. */
const versionKey: unique symbol = Symbol.for('conclave.version');

export function versionOfHandler(handler: Handler): number {
  return (handler as { readonly [versionKey]?: number })[versionKey] ?? FIRST_VERSION;
}

/** Leaves `handler` unchanged, since other types may share it. */
export function withVersion(handler: Handler, version: number): Handler {
  if (versionOfHandler(handler) === version) return handler;
  const versioned: Handler = (task, context) => handler(task, context);
  return Object.assign(versioned, { [versionKey]: version });
}

export function versionsOfHandlers(handlers: Readonly<Record<string, Handler>>): TypeVersions {
  const all = Object.entries(handlers).map(([type, handler]) => [type, versionOfHandler(handler)] as const);
  return Object.fromEntries(all.filter(([, version]) => version > FIRST_VERSION));
}
