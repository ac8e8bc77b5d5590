/**
 * Notices a timer or I/O that a handler begins outside its steps. A replay begins those again, so a handler that has one is not parked.
 *
 * Async hooks slow down every promise in the process, so they are on only while a watched handler reacts to an outcome. Code that runs
 * at another time has lost its context, and shows that at its next step. `AsyncLocalStorage` would keep the context, and hide such code.
 */
import { createHook, executionAsyncResource } from 'node:async_hooks';

const owner = Symbol('plain work');
/** A promise or other async resource. It has the `owner` of the code that created it. */
interface Resource {
  [owner]?: PlainWork;
}
/** Set during `runAs`. Null in Conclave's own code, and in the steps that it calls. */
let entered: PlainWork | null | undefined;
/** Node.js writes the types of its native resources in capitals. */
const TIMER_OR_IO = /^(?:Timeout|Immediate|[A-Z\d_]+)$/;
const hook = createHook({
  init(_id, type, _trigger, resource: Resource) {
    const work = currentWork();
    if (work === null) return;
    resource[owner] = work;
    work.isFound ||= type !== 'PROMISE' && TIMER_OR_IO.test(type);
  },
});
const resolved = Promise.resolve();
const nothing = (): void => undefined;
/** The reactions that have not ended. */
let watched = 0;

export class PlainWork {
  isFound = false;

  /** Call before the handler reacts. It is watched until it waits again. */
  watch(): void {
    if (this.isFound) return;
    void resolved.then(() => process.nextTick(reacted));
    watched += 1;
    if (watched === 1) hook.enable();
  }

  start<T>(handler: () => T): T {
    this.watch();
    return runAs(this, handler);
  }

  /** Runs a function of the context, whose timers and I/O are not the handler's. */
  exempt<T>(run: () => T, { isInStep }: { readonly isInStep: boolean }): T {
    const isWatched = watched > 0 && currentWork() === this;
    this.isFound ||= !isWatched && !isInStep;
    return isWatched ? runAs(null, run) : run();
  }
}

let hasHooks: boolean | undefined;

/** Deno accepts an async hook, but need not call it. */
export function canFindPlainWork(): boolean {
  if (hasHooks !== undefined) return hasHooks;
  const probe = new PlainWork();
  probe.start(() => clearTimeout(setTimeout(nothing, 0)));
  return (hasHooks = probe.isFound);
}

function reacted(): void {
  watched -= 1;
  if (watched === 0) hook.disable();
}

function currentWork(): PlainWork | null {
  return entered === undefined ? ((executionAsyncResource() as Resource)[owner] ?? null) : entered;
}

function runAs<T>(work: PlainWork | null, run: () => T): T {
  const outer = entered;
  entered = work;
  try {
    return run();
  } finally {
    entered = outer;
  }
}
