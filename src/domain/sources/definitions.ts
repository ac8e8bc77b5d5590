/**
 * Records the order in which the fleet first saw the definitions of a source. Between two of one version, only that order tells a deployment
 * that adds subjects from one that removes them.
 */
import type { DecisionContext } from '../base/decision.ts';
import { given } from '../base/fields.ts';
import { isSameDefinition, readersOf, type SourceReader } from '../base/source-readers.ts';
import { awaitDefinition, isStoodInFor } from './departures.ts';
import type { SeenDefinition } from './sources-model.ts';

/** Beyond this many, the oldest that no agent has are forgotten. */
const DEFINITIONS_MAX = 16;

/** Call before `decideTakeover` when members have changed. */
export function reviewDefinitions(context: DecisionContext, name: string): void {
  const { state } = context;
  const before = state.sources.get(name)?.definitions ?? [];
  const joinedAt = ({ agent }: SourceReader): number => state.members.get(agent)?.joinedAt ?? 0;
  const readers = readersOf(state, name).sort((a, b) => joinedAt(a) - joinedAt(b));
  const all = before.map(({ agent: former, ...definition }): SeenDefinition => {
    const agents = readers.filter((each) => isSameDefinition(each, definition)).map(({ agent }) => agent);
    const isKept =
      agents.length === 0 ? isStoodInFor(state, name, definition) : agents.some((each) => each === former);
    return { ...definition, ...given({ agent: isKept ? former : agents[0] }) };
  });
  for (const reader of readers) if (!all.some((each) => isSameDefinition(each, reader))) all.push(reader);
  if (all.every(({ agent }, i) => agent === before[i]?.agent)) return;
  const unused = all.filter(({ agent }) => agent === undefined);
  const forgotten = unused.slice(0, Math.max(0, all.length - DEFINITIONS_MAX));
  context.emit({
    type: 'source.defined',
    id: name,
    definitions: all.filter((each) => !forgotten.includes(each)),
  });
  before.forEach(({ agent, ...definition }, i) => {
    if (agent !== undefined && all[i]?.agent === undefined)
      awaitDefinition(context, name, { ...definition, agent }, before.slice(0, i));
  });
}
