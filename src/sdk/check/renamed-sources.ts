/** Finds the sources that a deployment seems to rename. A new name has neither the position nor the step keys of the old one. */
import { commandText, problemReason } from '../../domain/base/work-problems.ts';
import type { FleetSession } from '../fleet/session.ts';
import { profileOf, type Registry } from '../definition/registry.ts';

export async function renameWarnings(session: FleetSession, registry: Registry): Promise<string[]> {
  const { sources: deployed = [] } = profileOf(registry);
  if (deployed.length === 0) return [];
  const { fleet, sources = [] } = await session.caller.call('status', {});
  const added = deployed.filter(({ name }) => !sources.some((each) => each.name === name));
  const absent = sources.filter(({ name }) => !deployed.some((each) => each.name === name));
  const run = (command: string): string => commandText(fleet, command);
  return added.flatMap(({ name, stream }) =>
    absent
      .filter((each) => each.stream === stream)
      .map(({ name: old }) =>
        problemReason({
          text: `source ${name} is new, and these handlers lack ${old}, which reads stream ${stream} too. If that is a rename, it begins at \`from\`, and so skips messages or repeats their effects under new step keys`,
          remedy:
            `run ${run(`pause type:${old}`)} and ${run(`pause type:${name}`)}, deploy, run ${run(`source seek ${name} SEQUENCE`)} ` +
            `with the position of ${old} plus 1, then ${run(`resume type:${name}`)} and ${run(`source remove ${old}`)}`,
        }),
      ),
  );
}
