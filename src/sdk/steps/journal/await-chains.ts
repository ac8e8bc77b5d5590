/**
 * Who awaits an operation. The engine shows this in an asynchronous stack: the functions that wait, and each `Promise.all` between them.
 * A chain ends at a promise that has settled, so that of a step whose `Promise.all` has failed ends with that `Promise.all`.
 */
import { forever, type Operation } from './operation.ts';
import { callSitesBelow, frameOf, textOf } from './places.ts';

export interface AwaitChain {
  /** For each `Promise.all`, innermost first, the rest of the chain. It identifies the group while something awaits that. */
  readonly groups: readonly string[];
  /** It passes `Promise.all`, `allSettled` or `any`. */
  readonly hasCombinator: boolean;
  /** The outermost function. There is none if a `then` or a limiter hides all of them. */
  readonly owner: string | undefined;
}

/** Reads it in the next promise job, from a promise that never settles and has the same listener as the operation's. */
export function awaitChainOf({ listener }: Operation): Promise<AwaitChain> {
  return new Promise((resolve) => {
    const read = (): Promise<never> => {
      resolve(chainOf(callSitesBelow(read).filter((site) => site.isAsync())));
      return forever();
    };
    void Promise.resolve().then(read).then(listener);
  });
}

/** Whether the chain ends with a `Promise.all` that nothing awaits any longer. */
export function isCutAtGroup({ groups }: AwaitChain): boolean {
  return groups.at(-1) === '';
}

function chainOf(sites: readonly NodeJS.CallSite[]): AwaitChain {
  const isCombinator = (site: NodeJS.CallSite): boolean => site.getPromiseIndex() !== null;
  const texts = sites.map((site) => (isCombinator(site) ? site.getPromiseIndex() : textOf(frameOf(site))));
  const outermost = sites.findLast((site) => !isCombinator(site));
  return {
    groups: sites.flatMap((site, i) => (site.isPromiseAll() ? texts.slice(i + 1).join('\n') : [])),
    hasCombinator: sites.some(isCombinator),
    owner: outermost && frameOf(outermost).fn,
  };
}
