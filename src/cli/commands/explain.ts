/** `conclave explain`: explains a task's status, which other task holds it up, and what keeps each agent from taking it. */
import type { Command } from 'commander';
import type { ExplanationView } from '../../index.ts';
import { onFleet, type Connected } from '../fleet-connection.ts';
import { factsOf, type Fact, tableOf, type Cell } from '../output/output.ts';
import { paragraphs, type Printable } from '../output/styled.ts';
import { withFleetOption } from '../../lib/suggestions.ts';
import { onTask, taskArgument } from '../input/task-argument.ts';

export function addExplain(program: Command): void {
  program
    .command('explain')
    .description('explain the status of a task, and why each agent cannot take it')
    .addArgument(taskArgument())
    .action(onFleet(onTask(explain)));
}

async function explain({ fleet, shared, print }: Connected, id: string): Promise<void> {
  const explanation = await fleet.explain(id);
  const last = explanation.blockers?.at(-1);
  const unplaced = last?.status === 'pending' && !shared.isJson ? await fleet.explain(last.id) : explanation;
  const { blockerFacts } = await import('../output/workflow-text.ts');
  const blockers = blockerFacts(explanation.blockers ?? []);
  const { remindersOf, remindersText } = await import('../output/reminder-text.ts');
  const reminders = shared.isJson ? undefined : await remindersOf(fleet, explanation);
  print(explanation, () =>
    paragraphs([
      textOf(explanation, blockers, unplaced, shared.fleet),
      ...remindersText(reminders, Date.now()),
    ]),
  );
}

/** The second explanation is that of the task for which the agents are listed. */
function textOf(
  { id, status, text }: ExplanationView,
  blockers: readonly Fact[],
  { agents, agentsLeftOut }: ExplanationView,
  fleet: string,
): Printable {
  const parts: Printable[] = [`task ${id} (${status}) ${withFleetOption(text, fleet)}`];
  if (blockers.length > 0) parts.push(factsOf(blockers));
  if (agents.length > 0)
    parts.push(
      tableOf(
        ['agent', 'state', 'obstacle', 'remedy'],
        agents.flatMap((agent) => rowsOf(agent, fleet)),
      ),
    );
  if (agentsLeftOut > 0) parts.push(`and ${agentsLeftOut} more agents that are less suitable`);
  return paragraphs(parts);
}

function rowsOf({ id, state, obstacles }: ExplanationView['agents'][number], fleet: string): Cell[][] {
  if (obstacles.length === 0) return [[id, state, 'none', null]];
  return obstacles.map(({ text, remedy }, i) => [
    ...(i === 0 ? [id, state] : [' ', ' ']),
    text,
    withFleetOption(remedy, fleet),
  ]);
}
