/** How clients learn the causes of a status's reasons, and what the doctor advises. */
import { expect, test } from 'vitest';
import { checkHealth } from '../../../src/cli/doctor/check-fleet.ts';
import { causesHeader, ledgerFaultIn } from '../../../src/wire/messages/status-causes.ts';

const replyOf = (reasons: string[], causes: string[] = []) => ({
  value: { health: 'degraded', reasons },
  headers: causesHeader(causes),
});

test('the header decides, whatever the texts say', () => {
  expect(ledgerFaultIn(replyOf(['reworded', 'nobody leads'], ['ledger_unusable', 'no_leader']))).toBe(
    'reworded',
  );
  const quoting = replyOf(['an agent reports: the ledger cannot be used'], ['snapshots_failing']);
  expect(ledgerFaultIn(quoting)).toBeNull();
});

test.each([
  [['dead_agents', 'suspect_agents'], '`conclave agents` shows who is missing; restart them'],
  [
    ['ledger_unusable', 'dead_agents'],
    'fix the reported ledger problem; running agents recover automatically',
  ],
  [['hung_handlers', 'fleet_full'], 'each reason says how to fix it'],
  [['two_ledgers', 'dead_agents'], 'see `one ledger`; `conclave agents` shows who is missing; restart them'],
  [['not_invented_yet'], 'see "Health" in docs/guides/monitor.md'],
])('for the causes %j, the doctor shows the reasons and advises: %s', (causes, advice) => {
  expect(checkHealth({ status: replyOf(['this', 'that'], causes) })).toEqual([
    { check: 'health', verdict: 'warning', found: 'degraded: this; that', advice },
  ]);
});
