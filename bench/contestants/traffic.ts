/** What travels through the broker for one task of a fleet: heard by somebody who listens to all but events, which nobody would send else. */
import { connect, type Msg } from 'nats';
import { subjectsOf } from '../../src/wire/subjects.ts';
import type { AgentId } from '../../src/domain/base/ids.ts';

/** Bytes for each task, and who else reads the ledger. */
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
  /** How many agents follow the ledger. */
  readonly followers: number;
}

interface Address {
  readonly servers: string | readonly string[];
  readonly fleet: string;
}

/** While `run` runs, which returns how many tasks it did. */
export async function trafficOf({ servers, fleet }: Address, run: () => Promise<number>): Promise<Traffic> {
  const subjects = subjectsOf(fleet);
  const begins: readonly (readonly [kind: keyof Traffic, subject: string])[] = [
    ['submit', subjects.api('submit')],
    ['ledger', subjects.ledger],
    ['assign', subjects.inbox('' as AgentId)],
    ['report', subjects.agent('report', '' as AgentId)],
    ['outcome', '_INBOX.'],
  ];
  const bytes = { submit: 0, ledger: 0, assign: 0, report: 0, outcome: 0, followers: 0 };
  const nc = await connect({ servers: [servers].flat() });
  const callback = (_: unknown, { subject, reply, data }: Msg): void => {
    // The ledger's entries come once more for each who follows it.
    const isDelivery = reply?.startsWith('$JS.ACK.') === true;
    const kind = isDelivery ? 'followers' : begins.find(([, start]) => subject.startsWith(start))?.[0];
    if (kind !== undefined) bytes[kind] += data.length;
  };
  const own = ['api.*', 'agent.>'].map((end) => `conclave.${fleet}.${end}`);
  const heard = ['_conclave.>', '_INBOX.>', '_INBOX_agent.>', ...own];
  for (const subject of heard) nc.subscribe(subject, { callback });
  await nc.flush();
  const tasks = await run();
  await nc.flush();
  await nc.close();
  return {
    submit: bytes.submit / tasks,
    ledger: bytes.ledger / tasks,
    assign: bytes.assign / tasks,
    report: bytes.report / tasks,
    outcome: bytes.outcome / tasks,
    followers: Math.round(bytes.followers / bytes.ledger),
  };
}
