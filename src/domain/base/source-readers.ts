/** The agents that can run a source. */
import type { AgentId } from './ids.ts';
import type { SourceCode } from './source.ts';
import type { FleetState } from './state.ts';

export interface SourceReader extends SourceCode {
  readonly agent: AgentId;
  readonly stream: string;
}

/** In ascending order of versions. An agent whose profile lacks the source's code is left out. */
export function readersOf({ members }: FleetState, name: string): SourceReader[] {
  const readers: SourceReader[] = [];
  for (const { id: agent, status, profile } of members.values()) {
    const source = profile.sources?.find((each) => each.name === name);
    if (source?.code !== undefined && status === 'alive' && profile.retired !== true && profile.slots > 0)
      readers.push({ agent, stream: source.stream, ...source.code });
  }
  return readers.sort((a, b) => a.version - b.version);
}
