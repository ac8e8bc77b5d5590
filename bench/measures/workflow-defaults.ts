/** What the defaults of `defineWorkflow` add to the CPU time of a step with plain data. */
import type { DurableConclave } from '../contestants/durable-conclave.ts';
import { callsWithin, checkResult, STEPS, UNDER_WAY } from '../contestants/durable.ts';
import { plainStepTypesOf } from '../contestants/durable-types.ts';
import type { DurablePace } from './durable-turns.ts';
import { inTurns } from './figures.ts';
import { atMost, findingOf, type Finding } from './finding.ts';

/** The difference is small beside the noise, so this row takes many turns, each of one wave of workflows. */
const TURNS_PER_ROUND = 60;

/** The fleet must have one agent, which then does all the work of a step. */
export async function workflowDefaultsOf(ours: DurableConclave, pace: DurablePace): Promise<Finding[]> {
  const { workflow, task } = plainStepTypesOf();
  const runWorkflow = async (): Promise<void> =>
    checkResult(await (await ours.fleet.submit(workflow)).result());
  const runTask = async (): Promise<void> => checkResult(await (await ours.fleet.submit(task)).result());
  const costOf = async (run: () => Promise<void>): Promise<number> => {
    const before = await ours.costs();
    await Promise.all(Array.from({ length: UNDER_WAY }, run));
    return (1_000 * ((await ours.costs()).leader - before.leader)) / (UNDER_WAY * STEPS);
  };
  await callsWithin(pace.warmMs, (i) => (i % 2 === 0 ? runWorkflow() : runTask()));
  const costs = await inTurns(
    pace.rounds * TURNS_PER_ROUND,
    new Map([
      ['workflow', () => costOf(runWorkflow)],
      ['task', () => costOf(runTask)],
    ]),
  );
  return [
    findingOf({
      measure: 'a step with plain data and default options, CPU time of the agent',
      unit: 'µs',
      ours: costs.get('workflow') ?? [],
      rival: { name: 'lenient replay and JSON values', values: costs.get('task') ?? [] },
      target: atMost(1.05),
    }),
  ];
}
