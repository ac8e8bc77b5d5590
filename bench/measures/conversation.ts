/** What a late turn of a long conversation costs, beside an early one: bytes through the broker, and CPU time of all agents. */
import type { DurableConclave } from '../contestants/durable-conclave.ts';
import { durableTypesOf } from '../contestants/durable-types.ts';
import { ANSWER_BYTES } from '../contestants/durable.ts';
import { findingOf, type Finding } from './finding.ts';

const EARLY_TURN = 10;
/** A figure is the mean over this many turns around its own. */
const WINDOW = 10;
const CONVERSATIONS_MAX = 3;

interface Cost {
  readonly bytes: number;
  readonly cpuMs: number;
}

export async function conversationOf(
  ours: DurableConclave,
  { turns, rounds }: { readonly turns: number; readonly rounds: number },
): Promise<Finding[]> {
  const early: Cost[] = [];
  const late: Cost[] = [];
  for (let i = 0; i < Math.min(rounds, CONVERSATIONS_MAX); i += 1) {
    // The late turn comes first, so that the early one does not run in cold code.
    late.push(await costOf(ours, turns));
    early.push(await costOf(ours, EARLY_TURN));
  }
  const rowOf = (what: string, unit: string, field: keyof Cost, most: number): Finding =>
    findingOf({
      measure: `turn ${turns} of a conversation with answers of ${ANSWER_BYTES / 1_000} KB, ${what}`,
      unit,
      ours: late.map((each) => each[field]),
      rival: { name: `turn ${EARLY_TURN}`, values: early.map((each) => each[field]) },
      target: { of: 'ratio', is: 'at most', value: most },
    });
  return [rowOf('traffic', 'bytes', 'bytes', 3), rowOf('CPU time of the agents', 'ms', 'cpuMs', 10)];
}

/** Holds a new conversation until just after this turn. */
async function costOf(ours: DurableConclave, turn: number): Promise<Cost> {
  const { fleet } = ours;
  let onSuspended = (): void => undefined;
  const untilSuspended = async <Result>(cause: () => Promise<Result>): Promise<Result> => {
    const suspended = new Promise<void>((resolve) => (onSuspended = resolve));
    return (await Promise.all([cause(), suspended]))[0];
  };
  const events = fleet.onEvent('task.suspended', () => onSuspended());
  const task = await untilSuspended(() => fleet.submit(durableTypesOf().conversation));
  let taken = 0;
  const talk = async (count: number): Promise<number> => {
    for (let i = 0; i < count; i += 1) await untilSuspended(() => task.send({ type: 'ask' }));
    taken += count;
    return count;
  };
  await talk(turn - WINDOW / 2);
  const before = await ours.costs();
  await talk(WINDOW);
  const after = await ours.costs();
  // In further turns, because observing the traffic slows the others down.
  const { submit, ledger, assign, report, outcome, fetched } = await ours.traffic(() => talk(WINDOW));
  events.close();
  await task.send({ type: 'end' });
  const length = await task.result();
  if (length !== taken * ANSWER_BYTES)
    throw new Error(`a conversation of ${taken} turns has ${JSON.stringify(length)} characters`);
  return {
    bytes: submit + ledger + assign + report + outcome + fetched,
    cpuMs: (after.leader + after.agents - before.leader - before.agents) / WINDOW,
  };
}
