/** What the committer does when the outcome of an append stays unknown. */
import { expect, test } from 'vitest';
import { charts } from '../../../actors/table.ts';
import type { AgentId, Incarnation } from '../../../src/domain/base/ids.ts';
import { defaultSettings as settings } from '../../../src/domain/settings/settings.ts';
import { Committer } from '../../../src/runtime/leader/committer.ts';
import { Appender } from '../../../src/runtime/ledger/appender.ts';
import { Replica } from '../../../src/runtime/ledger/replica.ts';
import { silentLog as log } from '../../../src/runtime/messaging/log.ts';
import { SimulatedWorld } from '../../../src/simulation/index.ts';

const none = (): void => undefined;

test('after an unresolved append, the leader sends nothing else for that sequence', async () => {
  const world = new SimulatedWorld({ seed: 1 });
  const parts = { ...world.host('a').ports('default'), settings, charts, log, onBroken: none };
  const appender = new Appender(parts);
  const heard: string[] = [];
  const committer = new Committer({
    ...parts,
    appender,
    replica: new Replica({
      ...parts,
      lossPatienceMs: 1,
      snapshotEntries: 100,
      onEntry: none,
      onAdopted: none,
    }),
    author: { term: 0, id: 'a' as AgentId, incarnation: 'a-1' as Incarnation, genesis: 'g' },
    ledgerNow: () => 0,
    onApplied: none,
    onSeal: none,
    onCommitted: () => heard.push('committed'),
    onOutcome: (outcome) => heard.push(outcome),
  });
  // The appender has no connection until it is woken.
  committer.emit({ type: 'work.paused', id: '*' });
  await world.advance(100);
  committer.emit({ type: 'work.resumed', id: '*' });
  await world.advance(appender.patienceMs);
  appender.wake();
  await world.advance(1_000);
  expect(heard).toEqual(['unresolved']);
});
