/** Adds what agents have announced to the rows of `types`. */
import { isInService, type FleetState } from '../../../domain/base/state.ts';
import type { TypeSchemas } from '../../../domain/types/announced-type.ts';
import type { KnownType } from '../../../domain/types/types-model.ts';
import { present } from '../../../lib/assert.ts';
import { TYPE_AGENTS_MAX, type TypesView, type TypeView } from '../../../wire/views/task-types.ts';

/**
 * Rows are listed while their definitions fit into `bytesMax`, and get their schemas from what is left. The first row is always listed,
 * so a query for one type finds it.
 */
export function withDefinitions(
  state: FleetState,
  view: TypesView,
  { bytesMax, schemas }: { readonly bytesMax: number; readonly schemas: boolean },
): TypesView {
  const agents = agentsByType(state, view.types);
  const rows: TypeView[] = [];
  let bytesLeft = bytesMax;
  for (const row of view.types) {
    const known = state.types.get(row.type);
    const full = known === undefined ? row : { ...row, ...definitionOf(known, agents.get(row.type) ?? []) };
    const bytes = Buffer.byteLength(JSON.stringify(full));
    if (bytes > bytesLeft && rows.length > 0) break;
    bytesLeft -= bytes;
    rows.push(full);
  }
  const types = rows.map((row): TypeView => {
    const text = state.types.get(row.type)?.announcements.at(-1)?.schemas;
    if (text === undefined || !schemas) return row;
    const bytes = Buffer.byteLength(text);
    if (bytes > bytesLeft) return { ...row, areSchemasLeftOut: true };
    bytesLeft -= bytes;
    return { ...row, schemas: JSON.parse(text) as TypeSchemas };
  });
  return { ...view, types };
}

function definitionOf({ announcements }: KnownType, agents: readonly string[]): Partial<TypeView> {
  const current = present(announcements.at(-1), 'an announcement');
  const served = current.inService > 0 ? announcements.filter(({ inService }) => inService > 0) : [current];
  const versions = new Set(
    served.flatMap(({ definition }) => [definition.version, ...(definition.lowerVersions ?? [])]),
  );
  const { version: _, lowerVersions: __, ...definition } = current.definition;
  return {
    ...definition,
    ...(served.some((each) => each.definition.hasApproval === true) && { hasApproval: true }),
    versions: [...versions].sort((a, b) => a - b),
    agents: agents.toSorted().slice(0, TYPE_AGENTS_MAX),
    agentCount: agents.length,
  };
}

/** An agent counts whether or not it announces the type. */
function agentsByType({ members }: FleetState, rows: readonly TypeView[]): Map<string, string[]> {
  const agents = new Map(rows.map(({ type }): [string, string[]] => [type, []]));
  for (const member of members.values()) {
    if (!isInService(member)) continue;
    const { handles } = member.profile;
    for (const type of handles.includes('*') ? agents.keys() : handles) agents.get(type)?.push(member.id);
  }
  return agents;
}
