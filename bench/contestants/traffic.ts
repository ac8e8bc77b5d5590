/** Measures the broker traffic per task by subscribing to every subject except events, which are sent only when subscribed to. */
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

/** Measures during `run`, which returns its number of tasks. Throws if the server drops the observer as a slow consumer. */
export async function trafficOf({ servers, fleet }: Address, run: () => Promise<number>): Promise<Traffic> {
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
    const isDelivery = reply?.startsWith('$JS.ACK.') === true;
    const kind = isDelivery ? 'followers' : begins.find(([, start]) => subject.startsWith(start))?.[0];
    if (kind !== undefined) bytes[kind] += data.length;
  };
  const own = ['api.*', 'agent.>'].map((end) => `conclave.${fleet}.${end}`);
  const heard = ['_conclave.>', '_INBOX.>', '_INBOX_agent.>', ...own];
  for (const subject of heard) nc.subscribe(subject, { callback });
  await nc.flush();
  const tasks = await run();
  if (nc.isClosed()) throw new Error('the observer of the traffic fell behind, and has missed messages');
  await nc.flush();
  await nc.close();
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
