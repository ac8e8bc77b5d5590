/**
 * Keeps the error of one task's step from ending its agent's process as an unhandled rejection.
 *
 * A listener for `unhandledRejection` cannot do that. It would switch off the default for all other rejections, and the application's own
 * listeners, which often exit, would still be called. So this wraps `process.emit`, once a step or wait has failed, and takes out only the
 * events whose reason came from the journal.
 */
import { chainOf } from '../../../values/errors/error-chain.ts';

type Owner = (reason: unknown) => void;

const owners = new WeakMap<object, Owner>();
/** The promises whose events were taken out. Node.js would warn if one of them is handled later. */
const taken = new WeakSet<object>();
/** An event that only the wrapper takes. */
const probe = Symbol('conclave.probe');

/** Finds the owner of whatever the calling code leaves unhandled. */
let strayOwner: (() => Owner | undefined) | undefined;

/** Has `owner` called instead of the process's listeners if this error, or one that it has caused, is never handled. */
export function ownRejections(error: unknown, owner: Owner): void {
  if (typeof error !== 'object' || error === null) return;
  owners.set(error, owner);
  wrapEmit();
  // This runs after the handler has reacted to the error, and before Node.js looks for unhandled rejections.
  queueMicrotask(() => process.nextTick(wrapEmit));
}

/** Like `ownRejections`, for any unhandled rejection or uncaught exception. `find` is called in the asynchronous context that caused it. */
export function ownStrayErrors(find: () => Owner | undefined): void {
  strayOwner = find;
  wrapEmit();
}

/** Other libraries replace `process.emit` too. signal-exit, which execa uses, removes this wrapper whenever a subprocess starts or ends. */
function wrapEmit(): void {
  const emit = Reflect.get(process, 'emit') as (...args: unknown[]) => boolean;
  if (emit.call(process, probe)) return;
  Reflect.set(process, 'emit', function (this: unknown, ...args: unknown[]): boolean {
    return takes(args) || emit.apply(this, args);
  });
}

function takes([event, first, second]: readonly unknown[]): boolean {
  if (event === probe) return true;
  if (event === 'rejectionHandled') return taken.has(first as object);
  if (event !== 'unhandledRejection' && event !== 'uncaughtException') return false;
  const owner = (event === 'unhandledRejection' ? ownerOf(first) : undefined) ?? strayOwner?.();
  if (owner === undefined) return false;
  if (second instanceof Promise) taken.add(second);
  owner(first);
  return true;
}

function ownerOf(reason: unknown): Owner | undefined {
  for (const each of chainOf(reason)) {
    const owner = owners.get(each as object);
    if (owner !== undefined) return owner;
  }
  return undefined;
}
