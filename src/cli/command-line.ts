/** Assembles the commands and their help, and runs a command line. */
import { Command } from 'commander';
import { VERSION } from '../sdk/version.ts';
import { offered, type Surface } from '../wire/surfaces.ts';
import { addAgent } from './commands/agent.ts';
import { addAgents } from './commands/agents.ts';
import { addBackup, addRestore } from './commands/backup.ts';
import { addCancel, addDelete, addRetry } from './commands/change-tasks.ts';
import { addCheck } from './commands/check.ts';
import { addCompletion } from './commands/completion.ts';
import { addConfig } from './commands/config.ts';
import { addDecode } from './commands/decode.ts';
import { addDoctor } from './commands/doctor.ts';
import { addElect } from './commands/elect.ts';
import { addEvents } from './commands/events.ts';
import { addExplain } from './commands/explain.ts';
import { addFailures } from './commands/failures.ts';
import { addFleets } from './commands/fleets.ts';
import { addGraph } from './commands/graph.ts';
import { addHistory } from './commands/history.ts';
import { addInit } from './commands/init.ts';
import { addLimit, addLimits } from './commands/limits.ts';
import { addMigrate } from './commands/migrate.ts';
import { addSendMany } from './commands/send-many.ts';
import { addLowerVersion } from './commands/lower-version.ts';
import { addMcp } from './commands/mcp.ts';
import { addOpen } from './commands/open.ts';
import { addOutput } from './commands/output.ts';
import { addTries } from './commands/tries.ts';
import { addAdminCommands } from './commands/admin.ts';
import { addProposal, addProposals } from './commands/proposals.ts';
import { addPropose } from './commands/propose.ts';
import { addReplay } from './commands/replay.ts';
import { addSchema } from './commands/schema.ts';
import { addCancelReminder, addSend } from './commands/send.ts';
import { addServe } from './commands/serve.ts';
import { addSnapshot } from './commands/snapshot.ts';
import { addStatus } from './commands/status.ts';
import { addSubmit } from './commands/submit.ts';
import { addTask } from './commands/task.ts';
import { addTasks } from './commands/tasks.ts';
import { addToken } from './commands/token.ts';
import { addTryAgent } from './commands/try-agent.ts';
import { addStorage } from './commands/storage.ts';
import { addType } from './commands/type.ts';
import { addTypes } from './commands/types.ts';
import { addUp } from './commands/up.ts';
import { addVerify } from './commands/verify.ts';
import { addVote } from './commands/vote.ts';
import { addWatch } from './commands/watch.ts';
import { exampleText } from './examples.ts';
import { exitCodeMeanings, exitCodes, type ExitCode } from './exit-codes.ts';
import { reportFailure, reportUsage } from './output/failure.ts';
import { withFlags } from './output/flag-names.ts';
import { addProgramOptions, addSharedOptions, configure, sharedOptionsOf } from './input/shared-options.ts';
import { addStatecharts } from './commands/statecharts.ts';
import { addRunSchedule, addSchedule, addSchedules, addUnschedule } from './commands/schedules.ts';
import { addSource } from './commands/source.ts';
import { addEncryption } from './commands/encryption.ts';
import { addAcceptLoss } from './commands/accept-loss.ts';
import { addCall, addRequest, addState } from './commands/call.ts';
import { addSettings } from './commands/settings.ts';

const headings = ['Run:', 'Tasks:', 'Votes:', 'Fleet:', 'Diagnose:', 'Set up:'] as const;
/** The heading under which the help lists some commands, and the functions that add them. */
type Listing = readonly [(typeof headings)[number], AddCommand, ...AddCommand[]];
type AddCommand = (program: Command) => void;

/** The help lists the commands of a heading in this order. */
const operationCommands: Surface<Listing> & { readonly adminCommands: Listing } = {
  submit: ['Tasks:', addSubmit],
  tasks: ['Tasks:', addTasks],
  task: ['Tasks:', addTask],
  storedOutput: ['Tasks:', addOutput],
  failures: ['Tasks:', addFailures],
  types: ['Tasks:', addTypes],
  type: ['Tasks:', addType],
  storage: ['Tasks:', addStorage],
  explain: ['Tasks:', addExplain],
  cancel: ['Tasks:', addCancel],
  cancelMany: { omitted: '`cancel` takes a filter' },
  delete: ['Tasks:', addDelete],
  deleteMany: { omitted: '`delete` takes a filter' },
  retry: ['Tasks:', addRetry],
  retryMany: { omitted: '`retry` takes a filter' },
  outcomes: { omitted: '`task` shows an outcome' },
  outcomeWaits: { omitted: '`submit --wait` uses it' },
  answerWaits: ['Tasks:', addCall, addState, addRequest],
  instanceWaits: { omitted: '`send` and `snapshot` use it' },
  send: ['Tasks:', addSend],
  sendMany: ['Tasks:', addSendMany],
  workflow: ['Tasks:', addTries],
  instancePoll: ['Tasks:', addSnapshot],
  instanceHistory: { omitted: '`history` shows it for an instance' },
  schedule: ['Tasks:', addSchedule],
  unschedule: ['Tasks:', addUnschedule],
  schedules: ['Tasks:', addSchedules],
  runSchedule: ['Tasks:', addRunSchedule],
  statecharts: ['Tasks:', addStatecharts],
  propose: ['Votes:', addPropose],
  vote: ['Votes:', addVote],
  proposals: ['Votes:', addProposals],
  proposal: ['Votes:', addProposal],
  status: ['Fleet:', addStatus, addWatch],
  agents: ['Fleet:', addAgents],
  agent: { omitted: '`agents` lists every agent, and `agent` runs one' },
  limit: ['Fleet:', addLimit],
  removeLimit: { omitted: '`limit --remove` sends it' },
  limits: ['Fleet:', addLimits],
  cancelReminder: ['Tasks:', addCancelReminder],
  archivedRuns: { omitted: 'only replicas need it' },
  barrier: { omitted: 'only replicas need it' },
  trigger: ['Fleet:', addElect],
  adminCommands: ['Fleet:', addAdminCommands],
  replayInput: ['Fleet:', addCheck],
  migrate: ['Fleet:', addMigrate],
  lowerVersion: ['Fleet:', addLowerVersion],
  seekSource: ['Fleet:', addSource],
  removeSource: { omitted: '`source remove` sends it' },
  settings: ['Fleet:', addSettings],
  resetSetting: { omitted: '`settings reset` sends it' },
  encryption: ['Fleet:', addEncryption],
  rewrite: { omitted: '`encryption rewrite` sends it' },
  acceptLoss: ['Fleet:', addAcceptLoss],
};

const otherCommands: readonly Listing[] = [
  ['Run:', addUp, addOpen, addAgent, addServe, addMcp, addToken],
  ['Fleet:', addEvents, addHistory, addFleets, addBackup, addRestore],
  ['Diagnose:', addDoctor, addTryAgent, addReplay, addVerify, addDecode, addSchema, addGraph],
  ['Set up:', addInit, addConfig, addCompletion],
];

/** Runs one command and returns its exit code. Never throws: failures are printed. */
export async function runCommandLine(words: readonly string[]): Promise<ExitCode> {
  const isJson = words.includes('--json');
  const program = programOf(isJson);
  let fleet: string | undefined;
  let running = program;
  program.hook('preAction', (_program, command) => {
    ({ fleet } = sharedOptionsOf(command));
    running = command;
  });
  process.exitCode = exitCodes.ok;
  try {
    await program.parseAsync(unhelped(program, words), { from: 'user' });
    return chosenCode();
  } catch (error) {
    return reportFailure(error, isJson, fleet, (problem) => withFlags(problem, running, words));
  }
}

/** Drops the help request for an unknown command. Commander would print the general help instead of suggesting a command. */
function unhelped(program: Command, words: readonly string[]): readonly string[] {
  const [first, second] = words;
  const named = first === 'help' ? second : first;
  const isKnown = named === 'help' || program.commands.some((command) => command.name() === named);
  return named === undefined || named.startsWith('-') || isKnown ? words : [named];
}

/** The exit code that the command set in `process.exitCode`. */
function chosenCode(): ExitCode {
  return Object.values(exitCodes).find((each) => each === process.exitCode) ?? exitCodes.failed;
}

/** `isJson`: print usage errors as JSON. */
export function programOf(isJson: boolean): Command {
  const program = new Command('conclave')
    .description('Coordinates fleets of agents on NATS: leader election, voting and task distribution.')
    .version(VERSION)
    .enablePositionalOptions()
    .exitOverride()
    .configureOutput({ outputError: (text) => reportUsage(text, isJson) })
    .configureHelp({ sortOptions: false, showGlobalOptions: false })
    .hook('preAction', (_program, command) => configure(command));
  addProgramOptions(program);
  const listings = [...offered(operationCommands), ...otherCommands];
  for (const heading of headings) {
    program.commandsGroup(heading);
    for (const [under, ...commands] of listings)
      if (under === heading) for (const add of commands) add(program);
  }
  program.helpCommand('help [command]', 'show the help of a command');
  for (const command of program.commands) command.addHelpText('after', exampleText(command.name()));
  addSharedOptions(program);
  const codes = exitCodeMeanings.map(([code, meaning]) => `  ${code}  ${meaning}`).join('\n');
  return program.addHelpText('after', `\nExit codes:\n${codes}\n\nStart here: conclave up`);
}
