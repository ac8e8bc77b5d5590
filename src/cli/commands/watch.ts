/** `conclave watch`: a live overview of the fleet in the terminal, until Ctrl-C. */
import type { Command } from 'commander';
import type { AgentId } from '../../domain/base/ids.ts';
import { hasColors } from '../input/environment.ts';
import { Interrupt } from '../interrupt.ts';
import { rendered } from '../output/styled.ts';
import { printAnswer, printExact, printItem, screenSize } from '../output/terminal.ts';
import { sharedOptionsOf } from '../input/shared-options.ts';
import { within } from '../time-limit.ts';
import type { Frame } from '../watch/frame.ts';

const help = `
Shows health, the leader, waiting and running tasks, agents, votes and recent events, from the ledger and
heartbeats. Without a terminal, prints the overview once. With --json, prints one line per second.`;

/** Polling interval while the replica catches up. */
const POLL_MS = 50;
const FRAME_MS = 500;
const SAMPLE_MS = 1_000;
/** Size of the page if the output is not a terminal. */
const plainSize = { width: 80, height: Infinity };
/** Switches to the alternate screen, hides the cursor and turns off line wrapping. */
const enter = '\u001b[?1049h\u001b[?25l\u001b[?7l';
const leave = '\u001b[?7h\u001b[?25h\u001b[?1049l';
const home = '\u001b[H';
const clearLine = '\u001b[K';
const clearBelow = '\u001b[J';

export function addWatch(program: Command): void {
  program
    .command('watch')
    .description('show a live overview of the fleet, until Ctrl-C')
    .addHelpText('after', help)
    .action(watch);
}

async function watch(_options: object, command: Command): Promise<void> {
  const shared = sharedOptionsOf(command);
  const { lookOn } = await import('../watch/observer.ts');
  const interrupt = new Interrupt();
  const observer = await lookOn(shared);
  const { readReplica } = observer;
  try {
    while (!readReplica.isCaughtUp && readReplica.brokenBy === null)
      if (!(await goesOn(interrupt, POLL_MS))) return;
    // The leader reports failing types and other problems in its heartbeat. Without one, the fleet would look healthy.
    const isUnheard = (): boolean =>
      readReplica.hasLeader && readReplica.roster.get(readReplica.state.leader?.id as AgentId) === undefined;
    if (screenSize() === null) while (isUnheard()) if (!(await goesOn(interrupt, POLL_MS))) return;
    const overview = (): Frame['overview'] => readReplica.queries.overview();
    if (shared.isJson) {
      do printItem(true, overview(), () => '');
      while (await goesOn(interrupt, SAMPLE_MS));
    } else await show(overview, interrupt);
  } finally {
    await observer.close();
  }
}

async function show(overview: () => Frame['overview'], interrupt: Interrupt): Promise<void> {
  const { linesOf } = await import('../watch/frame.ts');
  const { noRates, withRatesOf } = await import('../watch/rates.ts');
  if (screenSize() === null) {
    const shown = overview();
    const lines = linesOf({
      overview: shown,
      rates: withRatesOf(shown.status, noRates),
      ...plainSize,
    });
    printAnswer(false, shown, () => lines);
    return;
  }
  let rates = noRates;
  let sampledAt = -Infinity;
  printExact(enter);
  try {
    do {
      const shown = overview();
      const now = performance.now();
      if (now - sampledAt >= SAMPLE_MS - FRAME_MS / 2) {
        rates = withRatesOf(shown.status, rates);
        sampledAt = now;
      }
      const lines = linesOf({ overview: shown, rates, ...(screenSize() ?? plainSize) });
      const rows = lines.map((line) => rendered(line, hasColors(process.stdout)) + clearLine);
      printExact(home + rows.join('\r\n') + clearBelow);
    } while (await goesOn(interrupt, FRAME_MS));
  } finally {
    printExact(leave);
  }
}

/** Waits `ms` and returns true, or returns false as soon as the command is interrupted. */
async function goesOn(interrupt: Interrupt, ms: number): Promise<boolean> {
  return (await within(ms, interrupt.happened)) === null;
}
