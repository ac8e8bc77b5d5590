/** Groups, costs and limits for the random workload. The limits hold tasks often, but let a backlog end in time. */
import type { Fleet, TaskInput } from '../../../src/index.ts';
import type { SeededRandom } from '../../../src/simulation/index.ts';

const scopes = ['tenant:*', 'tenant:*', 'tenant:0', 'type:work', '*'];

/** A cost of 9 exceeds some of the limits. Such a task waits if it was accepted before the limit, so it expires in the end. */
export function groupAndCost(random: SeededRandom): Pick<TaskInput, 'group' | 'cost' | 'expiresMs'> {
  const [group, cost] = [random.below(4), [1, 1, 1, 1, 1, 2, 3, 9][random.below(8)] ?? 1];
  return {
    ...(group === 3 ? {} : { group: `tenant:${group}` }),
    ...(cost === 1 ? {} : { cost }),
    ...(cost === 9 && { expiresMs: 10_000 }),
  };
}

export function changeLimit(client: Fleet, random: SeededRandom): Promise<void> {
  const scope = scopes[random.below(scopes.length)] ?? '*';
  const isOfGroups = scope.startsWith('tenant');
  const running = { running: (isOfGroups ? 1 : 2) + random.below(2) };
  const rate = { starts: (isOfGroups ? 3 : 8) + random.below(4), perMs: 500 + random.below(1_500) };
  return client.limit(
    scope,
    [running, running, rate, rate, { ...running, ...rate }, null][random.below(6)] ?? null,
  );
}
