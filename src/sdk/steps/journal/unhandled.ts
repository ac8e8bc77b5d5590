/**
 * Keeps the error of one task's step from ending its agent's process as an unhandled rejection.
 *
 * A listener for `unhandledRejection` cannot do that. It would switch off the default for all other rejections, and the application's own
 * listeners, which often exit, would still be called. So this wraps `process.emit`, once a step or wait has failed, and takes out only the
 * events whose reason came from the journal.
 */
import { chainOf } from '../errors/error-chain.ts';

type Owner = (reason: unknown) => void;

const owners = new WeakMap<object, Owner>();
/** The promises whose events were taken out. Node.js would warn if one of them is handled later. */
const taken = new WeakSet<object>();
let isInstalled = false;

/** Has `owner` called instead of the process's listeners if this error, or one that it has caused, is never handled. */
export function ownRejections(error: unknown, owner: Owner): void {
  if (typeof error !== 'object' || error === null) return;
  owners.set(error, owner);
  if (isInstalled) return;
  isInstalled = true;
  const emit = Reflect.get(process, 'emit') as (...args: unknown[]) => boolean;
  Reflect.set(process, 'emit', function (this: unknown, ...args: unknown[]): boolean {
    return takes(args) || emit.apply(this, args);
  });
}

function takes([event, first, second]: readonly unknown[]): boolean {
  if (event === 'rejectionHandled') return taken.has(first as object);
  if (event !== 'unhandledRejection') return false;
  for (const each of chainOf(first)) {
    const owner = owners.get(each as object);
    if (owner === undefined) continue;
    if (second instanceof Promise) taken.add(second);
    owner(first);
    return true;
  }
  return false;
}
