/** No public interface reaches the leader or its snapshotter, so the generators take each from its start. */
import { Leader } from '../src/runtime/leader/leader.ts';
import { Snapshotter } from '../src/runtime/ledger/snapshotter.ts';

export function nextLeader(): Promise<Leader> {
  return nextReceiver(Leader.prototype, 'begin');
}

export function nextSnapshotter(): Promise<Snapshotter> {
  return nextReceiver(Snapshotter.prototype, 'start');
}

function nextReceiver<T extends object>(prototype: T, name: keyof T): Promise<T> {
  const method = prototype[name] as (...given: unknown[]) => void;
  return new Promise((resolve) => {
    Reflect.set(prototype, name, function (this: T, ...given: unknown[]) {
      Reflect.set(prototype, name, method);
      method.apply(this, given);
      resolve(this);
    });
  });
}
