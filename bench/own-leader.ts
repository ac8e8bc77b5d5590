/** No public interface reaches the leader, so the generators take it from the start of its term. */
import { Leader } from '../src/runtime/leader/leader.ts';

export function nextLeader(): Promise<Leader> {
  const begin = Reflect.get(Leader.prototype, 'begin');
  return new Promise((resolve) => {
    Leader.prototype.begin = function (this: Leader, ...given) {
      Leader.prototype.begin = begin;
      begin.apply(this, given);
      resolve(this);
    };
  });
}
