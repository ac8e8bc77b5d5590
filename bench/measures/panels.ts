/** Decisions of a panel, beside the same tally written with child tasks: how many per second, and how long one takes alone. */
import type { Fleet } from 'conclave';
import type { DurableConclave } from '../contestants/durable-conclave.ts';
import { UNDER_WAY } from '../contestants/durable.ts';
import { byChildren, byPanel, proposalFor, SEATS } from '../contestants/vote-types.ts';
import { compare, medianOf, rateOf, warmCalls, type DurablePace } from './durable-turns.ts';
import { atLeast, atMost, type Finding } from './finding.ts';

/** Resolves with the number of approvals. */
type Decide = (fleet: Fleet, host: string) => Promise<unknown>;

const TARGET_RATIO = 1.5;

/** At this rate, the default could drop a decision while the client waits to repeat a read that was rate-limited. */
export const panelSettings = { decidedProposalsMax: 10_000 };

const withChildren: Decide = async (fleet, host) => (await fleet.submit(byChildren, host)).result();
const withPanel: Readonly<Record<string, Decide>> = {
  'a client': async (fleet, host) => (await fleet.propose(proposalFor(host))).approve,
  'a workflow': async (fleet, host) => (await fleet.submit(byPanel, host)).result(),
};

/** The same fleet, with one checked decision as its workflow. */
function deciding(side: DurableConclave, decide: Decide): DurableConclave {
  let hosts = 0;
  const workflow = async (): Promise<void> => {
    const approvals = await decide(side.fleet, `host-${hosts++}`);
    if (approvals !== SEATS.length)
      throw new Error(`a decision had ${JSON.stringify(approvals)} approvals, not ${SEATS.length}`);
  };
  return { ...side, workflow };
}

/** Each side has a fleet of its own, so that neither pays for dropping or archiving the other's records. */
export async function panelsOf(
  { panels, children }: Readonly<Record<'panels' | 'children', DurableConclave>>,
  pace: DurablePace,
): Promise<Finding[]> {
  const rival = { ...deciding(children, withChildren), name: 'a workflow with child tasks' };
  await warmCalls(() => rival.workflow(), pace);
  const findings: Finding[] = [];
  for (const [asker, decide] of Object.entries(withPanel)) {
    const ours = deciding(panels, decide);
    await warmCalls(() => ours.workflow(), pace);
    const many = await compare(ours, pace, {
      measure: `panels of ${SEATS.length} that ${asker} asks, ${UNDER_WAY} in flight`,
      unit: 'decisions/s',
      turn: (side) => rateOf(() => side.workflow(), { ms: pace.turnMs, each: 1 }),
      beside: [{ rival, target: atLeast(TARGET_RATIO) }],
    });
    const alone = await compare(ours, pace, {
      measure: `one panel of ${SEATS.length} that ${asker} asks, alone, median`,
      unit: 'ms',
      turn: (side) => medianOf(() => side.workflow(), Math.ceil(pace.tasksInTurn / SEATS.length)),
      beside: [{ rival, target: atMost(1 / TARGET_RATIO) }],
    });
    findings.push(...many, ...alone);
  }
  return findings;
}
