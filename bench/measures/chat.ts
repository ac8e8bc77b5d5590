/** The agents' CPU time for a late turn of a chat with the AI SDK, beside that for an early one. */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { DurableConclave } from '../contestants/durable-conclave.ts';
import { findingOf, type Finding } from './finding.ts';

const EARLY_TURN = 10;
const LATE_TURN = 200;
/** A figure is the mean over this many turns around its own. The guide's chat continues as new once in as many. */
const WINDOW = 10;
const CHATS_MAX = 3;
/** Before each measured question, so that the task is waiting for it. */
const PAUSE_MS = 50;

export async function chatOf(
  ours: DurableConclave,
  { turns, rounds }: { readonly turns: number; readonly rounds: number },
): Promise<Finding[]> {
  const turn = Math.min(turns, LATE_TURN);
  const rowOf = async (what: string, turnsInTask: number): Promise<Finding> => {
    const early: number[] = [];
    const late: number[] = [];
    for (let i = 0; i < Math.min(rounds, CHATS_MAX); i += 1) {
      // The late turn comes first, so that the early one does not run in cold code.
      late.push(await cpuMsOf(ours, turn, turnsInTask));
      early.push(await cpuMsOf(ours, EARLY_TURN, turnsInTask));
    }
    return findingOf({
      measure: `turn ${turn} of ${what}, CPU time of the agents`,
      unit: 'ms',
      ours: late,
      rival: { name: `turn ${EARLY_TURN}`, values: early },
      target: { of: 'ratio', is: 'at most', value: 2 },
    });
  };
  return [
    await rowOf("the guide's chat", WINDOW),
    await rowOf('a chat without continueAsNew', 2 * LATE_TURN),
  ];
}

async function cpuMsOf(ours: DurableConclave, turn: number, turnsInTask: number): Promise<number> {
  const chat = ours.fleet.named('chat', randomUUID());
  const [first, last] = [turn - WINDOW / 2, turn + WINDOW / 2];
  const ask = (): Promise<unknown> =>
    chat.send(
      { type: 'question', id: randomUUID(), parts: [{ type: 'text', text: 'And then?' }] },
      { orStart: { history: [], turnsInTask } },
    );
  const spentMs = async (): Promise<number> => {
    const { leader, agents } = await ours.costs();
    return leader + agents;
  };
  // The earlier questions come at once, which saves their replays.
  for (let i = 0; i < first; i += 1) await ask();
  let [answers, before] = [0, 0];
  for await (const piece of chat.output({ chain: true })) {
    const { type } = (piece.kind === 'value' ? piece.value : {}) as { readonly type?: string };
    if (type === 'error') break;
    if (type !== 'finish' || (answers += 1) < first) continue;
    await sleep(PAUSE_MS);
    if (answers === first) before = await spentMs();
    if (answers === last) return ((await spentMs()) - before) / WINDOW;
    await ask();
  }
  throw new Error(`a chat has failed after ${answers} answers`);
}
