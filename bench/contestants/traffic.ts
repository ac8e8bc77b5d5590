/** Measures the broker traffic per task by subscribing to the subjects of a fleet's work. Events are sent only when subscribed to, so it omits them. */
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type Msg } from 'nats';
import { subjectsOf } from '../../src/wire/subjects.ts';
import type { AgentId } from '../../src/domain/base/ids.ts';

/** Bytes per task, and the number of ledger followers. */
export interface Traffic {
  /** From the client to the leader. */
  readonly submit: number;
  /** What the leader writes to the ledger. */
  readonly ledger: number;
  /** From the leader to the agent. */
  readonly assign: number;
  /** From the agent to the leader. */
  readonly report: number;
  /** From the leader to the client. */
  readonly outcome: number;
  /** The leader's replies to agents, such as pages of saved values. */
  readonly fetched: number;
  /** How many agents follow the ledger. */
  readonly followers: number;
}

interface Address {
  readonly servers: string | readonly string[];
  readonly fleet: string;
}

const TRIES = 10;
const PAUSE_MS = 1_000;

/**
 * Measures during `run`, which returns its number of tasks, and may be repeated. An agent reads a snapshot through the same inbox as the
 * ledger, so the observer gets that too, and the server may then drop it as a slow consumer.
 */
export async function trafficOf(address: Address, run: () => Promise<number>): Promise<Traffic> {
  for (let tries = 0; tries < TRIES; tries += 1) {
    if (tries > 0) await sleep(PAUSE_MS);
    const traffic = await observe(address, run);
    if (traffic !== null) return traffic;
  }
  throw new Error(`the observer of the traffic lost its connection in each of ${TRIES} tries`);
}

/** Null if the observer has lost its connection, and so has missed messages. */
async function observe({ servers, fleet }: Address, run: () => Promise<number>): Promise<Traffic | null> {
  const subjects = subjectsOf(fleet);
  const begins: readonly (readonly [kind: keyof Traffic, subject: string])[] = [
    ['submit', subjects.api('submit')],
    ['submit', subjects.api('send')],
    ['ledger', subjects.ledger],
    ['assign', subjects.inbox('' as AgentId)],
    ['report', subjects.agent('report', '' as AgentId)],
    ['outcome', '_INBOX.'],
    ['fetched', '_INBOX_agent.'],
  ];
  const bytes = { submit: 0, ledger: 0, assign: 0, report: 0, outcome: 0, fetched: 0, followers: 0 };
  const nc = await connect({ servers: [servers].flat(), reconnect: false });
  const callback = (_: unknown, { subject, reply, data }: Msg): void => {
    // Each follower gets its own delivery of every entry.
    const isDelivery = subject === subjects.ledger && reply?.startsWith('$JS.ACK.') === true;
    const kind = isDelivery ? 'followers' : begins.find(([, start]) => subject.startsWith(start))?.[0];
    if (kind !== undefined) bytes[kind] += data.length;
  };
  const own = ['api.*', 'agent.>'].map((end) => `conclave.${fleet}.${end}`);
  const heard = [
    subjects.ledger,
    subjects.inbox('*' as AgentId),
    '_INBOX.>',
    `_INBOX_agent.${fleet}.>`,
    ...own,
  ];
  for (const subject of heard) nc.subscribe(subject, { callback });
  await nc.flush();
  const tasks = await run();
  const isWhole = await Promise.race([
    nc.flush().then(
      () => true,
      () => false,
    ),
    nc.closed().then(() => false),
  ]);
  await nc.close();
  if (!isWhole) return null;
  return {
    submit: bytes.submit / tasks,
    ledger: bytes.ledger / tasks,
    assign: bytes.assign / tasks,
    report: bytes.report / tasks,
    outcome: bytes.outcome / tasks,
    fetched: bytes.fetched / tasks,
    followers: Math.round(bytes.followers / bytes.ledger),
  };
}
