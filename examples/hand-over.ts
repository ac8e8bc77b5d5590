/**
 * Two changes of leader, by leaving and by a requested election. A handler protects an external resource from a former leader
 * with the fencing token, which increases with every term. To also reject a stale attempt under the same leader, use
 * `attemptToken`: see safe-effects.test.ts.
 * Needs a nats-server with JetStream at NATS_URL, or on this machine.
 */
import { connectFleet, defineTask, DoNotRetry, joinFleet } from 'conclave';
import { z } from 'zod';

const servers = process.env['NATS_URL'];
const fleetName = 'hand_over';
/** Adds a firewall rule, and returns the token that it was written with. */
const addRule = defineTask('add_rule', { payload: z.string(), result: z.number() });

/** The external resource. It rejects a write whose token is lower than the highest it has seen. */
const firewall = {
  highestToken: 0,
  rules: [] as string[],
  write(rule: string, token: number): void {
    if (token < this.highestToken) throw new DoNotRetry(`token ${token} is of the past`);
    this.highestToken = token;
    this.rules.push(rule);
  },
};

const join = (id: string, priority: number) =>
  joinFleet({
    servers,
    fleet: fleetName,
    id,
    priority,
    tasks: [
      // The token belongs to the term in which the task was assigned.
      addRule.handle(({ payload, fencingToken }) => {
        firewall.write(payload, fencingToken);
        return fencingToken;
      }),
    ],
  });
const ada = await join('ada', 3);
const bob = await join('bob', 2);
const eve = await join('eve', 1);
const fleet = await connectFleet({ servers, fleet: fleetName });
const add = async (rule: string) => (await fleet.submit(addRule, rule)).result();

const tokens = [await add('drop 10.0.0.7')];
console.log(`${(await fleet.election()).leader ?? 'nobody'} leads`);

// The leader leaves: its last entry is a handover, so the best remaining agent takes over at once.
await ada.leave();
tokens.push(await add('drop 10.0.0.8'));
const { leader, cause } = await fleet.election();
console.log(`${leader ?? 'nobody'} leads after a ${cause ?? ''}`);

// A requested election increases the term, even if the same agent wins.
const { term } = await fleet.election();
const next = await fleet.elect();
tokens.push(await add('drop 10.0.0.9'));
console.log(`${next.leader ?? 'nobody'} leads, ${next.term - term} term later; bob: ${String(bob.isLeader)}`);

console.log(
  'tokens grow:',
  tokens.every((token, i) => i === 0 || token > (tokens[i - 1] ?? 0)),
);
console.log('rules:', firewall.rules.length);
try {
  firewall.write('accept all', tokens[0] ?? 0);
} catch (error) {
  console.log('a leader of the past is refused:', error instanceof DoNotRetry);
}

await fleet.close();
await Promise.all([bob.leave(), eve.leave()]);
