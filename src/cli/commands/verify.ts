/** `conclave verify`: reads the whole ledger and checks it. */
import { duration } from '../../lib/duration.ts';
import type { Command } from 'commander';
import { ConclaveError } from '../../domain/base/errors.ts';
import type { HistoryReport } from '../../index.ts';
import { exitCodes } from '../exit-codes.ts';
import { connectOptionsOf } from '../fleet-connection.ts';
import { countsOf, tableOf } from '../output/output.ts';
import { colors, type Printable } from '../output/styled.ts';
import { printAnswer } from '../output/terminal.ts';
import { withProgress } from '../output/progress.ts';
import { sharedOptionsOf } from '../input/shared-options.ts';

export function addVerify(program: Command): void {
  program
    .command('verify')
    .description('check the whole ledger: one leader per term, one outcome per task, correct tallies')
    .action(verify);
}

async function verify(_options: object, command: Command): Promise<void> {
  const shared = sharedOptionsOf(command);
  const { verifyLedger } = await import('../../sdk/ledger/verify.ts');
  const options = await connectOptionsOf(shared, 'verify');
  const report = await withProgress({ total: 1, isQuiet: shared.isJson }, ({ show }) =>
    verifyLedger({ ...options, onProgress: show }),
  );
  if (report.entries === 0)
    throw new ConclaveError(
      'NOT_FOUND',
      `fleet ${shared.fleet} has no ledger yet: it has never had a leader`,
    );
  if (!report.ok) process.exitCode = exitCodes.failed;
  printAnswer(shared.isJson, report, () => textOf(report));
}

/** Number of recent terms shown. */
const TERMS_SHOWN = 20;

function textOf(report: HistoryReport): Printable {
  const terms = report.terms.slice(-TERMS_SHOWN).map(({ term, leader, sequence, cause, durationMs, at }) => {
    return [term, leader, sequence, cause, duration(durationMs), new Date(at).toISOString()];
  });
  const hidden = report.terms.length - terms.length;
  const facts = [
    `${report.entries} entries, ${report.terms.length} terms, ${report.doubleOutcomes} double outcomes`,
    `tasks: ${countsOf(report.tasks)}`,
    `proposals: ${countsOf(report.proposals)}`,
  ];
  return [
    ...(terms.length === 0 ? [] : [tableOf(['term', 'leader', 'entry', 'cause', 'took', 'at'], terms)]),
    ...(hidden > 0 ? [`(and ${hidden} earlier terms)`] : []),
    '',
    ...facts,
    ...report.problems.map((problem) => colors.red(`problem: ${problem}`)),
    report.ok ? colors.green('the ledger is ok') : colors.red('the ledger is not ok'),
  ];
}
