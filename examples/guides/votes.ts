/** Three agents, in a fleet of their own, vote on an expense. Each has another budget. */
import { connectFleet, joinFleet } from 'conclave';

const options = { servers: process.env['NATS_URL'], fleet: 'votes' };
const join = (budget: number) =>
  joinFleet({
    ...options,
    id: `budget-${budget}`,
    vote: ({ data }) => (Number(data) <= budget ? 'approve' : 'reject'),
  });
const agents = [await join(100), await join(500), await join(900)];

const fleet = await connectFleet(options);
const { status, approve, reject } = await fleet.propose({ type: 'expense', data: 300, quorum: 1 });
console.log(`${status}, ${approve} to ${reject}`);

await fleet.close();
await Promise.all(agents.map((agent) => agent.leave()));
