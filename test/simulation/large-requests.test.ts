/** An entry that NATS does not take would end its leader's term, and the next one's when the request is repeated. */
import { expect, test } from 'vitest';
import type { Fleet, TaskInput } from '../../src/index.ts';
import { simulateFleet } from '../../src/simulation/index.ts';

const many = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
const longName = (i: number): string => String(i).padEnd(63, 'n');
/** Short in a message, which says once what neighbours have in common. */
const wordy: TaskInput = {
  type: longName(0),
  target: '€'.repeat(64),
  delayMs: 1_000_000,
  traceparent: `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`,
};
/** One task of another shape, and the entry has each of them in full. */
const mixed = [...many(940, () => wordy), { type: 'odd' }];
const gated = (count: number): TaskInput[] =>
  many(count, (i) => ({ type: 'scan', payload: String(i).padEnd(390), approval: {} }));

test.each<[string, (fleet: Fleet) => Promise<unknown>[], string[]]>([
  [
    'batches that are far longer in the ledger than on their way',
    (fleet) => many(4, () => fleet.submitMany(mixed)),
    many(4, () => 'stored'),
  ],
  [
    'the largest batch of payloads',
    (fleet) =>
      many(2, () => fleet.submitMany(many(1_000, (i) => ({ type: 'scan', payload: String(i).padEnd(440) })))),
    ['stored', 'stored'],
  ],
  [
    'batches whose approvals repeat their payloads',
    (fleet) => [fleet.submitMany(gated(1_000)), fleet.submitMany(gated(500))],
    ['TOO_LARGE', 'stored'],
  ],
])('%s: each is stored or refused, and the leader stays', async (_, ask, verdicts) => {
  const simulation = simulateFleet({ seed: 1 });
  await simulation.joinFleet({ id: 'ada', tasks: {}, settings: { proposalsOpenMax: 2_000 } });
  const fleet = await simulation.connectFleet();
  // They wait for this one's entry, and so meet in the next.
  const [, ...ends] = await simulation.settled(
    Promise.allSettled([fleet.submitMany([{ type: 'scan' }]), ...ask(fleet)]),
  );
  expect(
    ends.map((end) => (end.status === 'fulfilled' ? 'stored' : (end.reason as { code: string }).code)),
  ).toEqual(verdicts);
  expect((await fleet.status()).term).toBe(1);
});
