/** Finds sources that have stopped or keep waiting. A pause is deliberate, and a source without an agent is reported as any pending task. */
import { nameList, type WorkFinding } from '../../../domain/base/work-problems.ts';
import type { SourceView } from '../../../wire/views/views.ts';

export function stalledSources(sources: readonly SourceView[]): WorkFinding | null {
  const [first, ...rest] = ['stopped', 'waiting'].flatMap((worst) =>
    sources.filter(({ state }) => state === worst),
  );
  if (first === undefined) return null;
  const { name, state, agent, reason = '', remedy = '' } = first;
  const names = rest.map((each) => each.name);
  const others = rest.length === 0 ? '' : ` (also stalled: ${nameList(names)})`;
  const text = `source \`${name}\` ${state === 'stopped' ? 'has stopped' : 'is waiting'}${others}: ${reason}${agent === null ? '' : ` (on ${agent})`}`;
  return { subject: name, names, count: 1 + rest.length, text, remedy };
}
