/** `conclave replay`: shows the fleet's state after any ledger entry, or the entries themselves as text. */
import type { Command } from 'commander';
import { given } from '../../domain/base/fields.ts';
import { ConclaveError, invalidField } from '../../domain/base/errors.ts';
import { type Entry, type LedgerEvent, memberOf, taskOf } from '../../domain/base/events.ts';
import type { AgentView, Replayed } from '../../index.ts';
import { lineOf, namesUnknown, sentenceOf } from '../../runtime/reads/events/event-lines.ts';
import { exitCodes } from '../exit-codes.ts';
import { connectOptionsOf } from '../fleet-connection.ts';
import { factsOf } from '../output/output.ts';
import { colors, compose, type Printable } from '../output/styled.ts';
import { printAnswer, printItem, remark } from '../output/terminal.ts';
import { withProgress } from '../output/progress.ts';
import { proposalText } from '../output/proposal-text.ts';
import { sharedOptionsOf, type SharedOptions } from '../input/shared-options.ts';
import { idOrName, lookUpId } from '../input/task-argument.ts';
import { integer, name, recordId, timestamp, withDate } from '../input/values.ts';
import { statusText } from './status.ts';
import { taskText } from './task.ts';
import { proposalOf } from '../../domain/fleet/event-table.ts';
import { isRecordId } from '../../lib/parse/id.ts';
import { removesTasks } from '../../domain/archive/moved-tasks.ts';

interface Options {
  readonly at?: number;
  readonly until?: number;
  readonly entries?: Span;
  readonly task?: string;
  readonly agent?: string;
  readonly proposal?: string;
}

interface Span {
  readonly from?: number;
  readonly to?: number;
}

const help = `
Reads the ledger and changes nothing. Values from heartbeats (health, load) are not available.`;

export function addReplay(program: Command): void {
  program
    .command('replay')
    .description('show the fleet state at an earlier ledger entry, or list entries')
    .option('--at <sequence>', 'after this entry (default: the last one)', integer('at', { min: 1 }))
    .option('--until <time>', 'after the last entry up to this time', (time) =>
      timestamp('until')(withDate('until', time)),
    )
    .option('--entries <a..b>', 'list these entries instead of a state; either end may be omitted', spanOf)
    .option('--task <id>', 'only this task, by its id or its name', idOrName('task'))
    .option('--agent <id>', 'only this agent', name('agent'))
    .option('--proposal <id>', 'only this proposal', recordId('proposal'))
    .addHelpText('after', help)
    .action(replay);
}

function spanOf(given: string): Span {
  const [, from = '', dots, to = ''] = /^(\d{0,15})(?:(\.\.)(\d{0,15}))?$/.exec(given) ?? [];
  const span = dots === undefined ? { from, to: from } : { from, to };
  const [first, last] = [Number(span.from || '1'), Number(span.to || String(Number.MAX_SAFE_INTEGER))];
  if (given === '' || first < 1 || last < first) {
    throw invalidField('entries', 'must be like 10..20, 10.., ..20, 10, or .. for all');
  }
  return { ...(span.from === '' ? {} : { from: first }), ...(span.to === '' ? {} : { to: last }) };
}

async function replay(options: Options, command: Command): Promise<void> {
  const shared = sharedOptionsOf(command);
  const asked = subjectOf(options);
  const { at, until, entries } = options;
  if ([at, until, entries].filter((each) => each !== undefined).length > 1)
    throw invalidField('at', 'conflicts: pass only one of --at, --until and --entries');
  const subject = asked?.kind === 'task' ? { ...asked, id: await taskIdOf(command, asked.id) } : asked;
  if (entries === undefined) await showState(shared, { at, untilMs: until }, subject);
  else await showEntries(shared, entries, subject);
}

/** Only the leader resolves names. An id needs no leader, and also finds a task that is no longer kept. */
async function taskIdOf(command: Command, task: string): Promise<string> {
  const id = await lookUpId(command, task);
  if (isRecordId(id)) return id;
  throw new ConclaveError('NOT_FOUND', `no task is named ${task}; if it is no longer kept, pass its id`);
}

/** The task, agent or proposal to filter by. At most one may be given. */
function subjectOf({ task, agent, proposal }: Options): Subject | null {
  const subjects: Subject[] = [];
  if (task !== undefined) subjects.push({ kind: 'task', id: task });
  if (agent !== undefined) subjects.push({ kind: 'agent', id: agent });
  if (proposal !== undefined) subjects.push({ kind: 'proposal', id: proposal });
  const [first, second] = subjects;
  if (first !== undefined && second !== undefined)
    throw invalidField(first.kind, `cannot be combined with --${second.kind}`);
  return first ?? null;
}

async function showState(
  shared: SharedOptions,
  moment: { readonly at: number | undefined; readonly untilMs: number | undefined },
  subject: Subject | null,
): Promise<void> {
  const { replayLedger } = await import('../../sdk/ledger/replay.ts');
  const options = { ...(await connectOptionsOf(shared, 'replay')), ...given(moment) };
  const replayed = await withProgress({ total: 1, isQuiet: shared.isJson }, ({ show }) =>
    replayLedger({ ...options, onProgress: show }),
  );
  const { sequence, term, at, problems } = replayed;
  const shown = shownOf(replayed, subject);
  if (problems.length > 0) process.exitCode = exitCodes.failed;
  if (!shared.isJson) {
    remark(colors.dim(`as of entry ${sequence}, term ${term}, ${timeOf(at)}`));
    for (const problem of problems) remark(colors.red(`problem: ${problem}`));
  }
  printAnswer(shared.isJson, { sequence, term, at, problems, ...shown.document }, shown.text);
}

interface Shown {
  readonly document: Readonly<Record<string, unknown>>;
  readonly text: () => Printable;
}

function shownOf(replayed: Replayed, subject: Subject | null): Shown {
  const { status, at } = replayed;
  if (subject === null) return { document: { status }, text: () => statusText(status) };
  const { kind, id } = subject;
  switch (kind) {
    case 'task': {
      const task = replayed.task(id) ?? missing(subject, replayed);
      return { document: { task }, text: () => taskText(task, at) };
    }
    case 'proposal': {
      const proposal = replayed.proposal(id) ?? missing(subject, replayed);
      return { document: { proposal }, text: () => proposalText(proposal, at) };
    }
    case 'agent': {
      const agent = replayed.agent(id) ?? missing(subject, replayed);
      return { document: { agent }, text: () => agentText(agent) };
    }
  }
}

function missing({ kind, id }: Subject, { sequence }: Replayed): never {
  const advice = `\`conclave replay --entries .. --${kind} ${id}\` shows its history`;
  throw new ConclaveError('NOT_FOUND', `there was no ${kind} ${id} after entry ${sequence}; ${advice}`);
}

function agentText(agent: AgentView): Printable {
  return factsOf([
    ['agent', agent.id],
    ['state', agent.state],
    ['leads', agent.isLeader ? 'yes' : 'no'],
    ['joined', timeOf(agent.joinedAt)],
    ['incarnation', agent.incarnation],
    ['slots', `${agent.running} of ${agent.slots} used`],
    ['completed', agent.completed],
    ['priority', agent.priority],
    ['capabilities', agent.capabilities.join(', ')],
    ['handles', agent.handles.join(', ')],
  ]);
}

async function showEntries(shared: SharedOptions, span: Span, subject: Subject | null): Promise<void> {
  const { readEntries } = await import('../../sdk/ledger/replay-entries.ts');
  const options = { ...(await connectOptionsOf(shared, 'replay')), ...span };
  let shown = 0;
  const onEntry = (entry: Entry, sequence: number): void => {
    const events =
      subject === null ? entry.events : entry.events.filter((each) => isAbout(each, entry, subject));
    if (subject !== null && events.length === 0) return;
    shown += 1;
    const { term, leader, at } = entry;
    printItem(shared.isJson, { sequence, term, leader, at, events }, () => {
      const head = colors.dim(`${sequence} ${timeOf(at)} term ${term} ${leader}`);
      // A leader appends an empty entry to confirm that it still leads.
      if (events.length === 0) return compose`${head} –`;
      const wordsOf = (event: LedgerEvent): string =>
        sentenceOf(lineOf(event, { entry, sequence }, namesUnknown));
      return events.map((event) => compose`${head} ${wordsOf(event)}`);
    });
  };
  await readEntries({ ...options, onEntry });
  if (shown === 0 && subject !== null && !shared.isJson)
    remark(`none of these entries is about ${subject.kind} ${subject.id}`);
}

function timeOf(ms: number): string {
  return new Date(ms).toISOString();
}

// Which of the ledger's events are about one task, agent or proposal.

/** The task, agent or proposal to follow through the ledger. */
interface Subject {
  readonly kind: 'task' | 'agent' | 'proposal';
  readonly id: string;
}

/** The entry's leader counts only for `term.*` events; otherwise every event would be about the leader. */
function isAbout(event: LedgerEvent, entry: Entry, { kind, id }: Subject): boolean {
  switch (kind) {
    case 'task':
      return isAboutTask(event, id);
    case 'proposal':
      return isAboutProposal(event, id);
    case 'agent': {
      if (event.type.startsWith('term.')) return entry.leader === id;
      if (event.type === 'ballot.cast') return event.voter === id;
      return memberOf(event) === id || ('agent' in event && event.agent === id);
    }
  }
}

function isAboutTask(event: LedgerEvent, id: string): boolean {
  if (event.type === 'proposal.opened') return event.proposal.task === id;
  if (event.type === 'archive.recalled') return event.row.kind !== 'key' && event.row.id === id;
  if (removesTasks(event)) return event.ids.some((each) => each === id);
  return (
    taskOf(event) === id ||
    ((event.type === 'attempt.released' || event.type === 'attempt.wrote') && event.id === id)
  );
}

function isAboutProposal(event: LedgerEvent, id: string): boolean {
  if (event.type === 'task.submitted') return event.task.proposal === id;
  if (event.type === 'proposals.dropped') return event.ids.some((each) => each === id);
  return proposalOf(event) === id;
}
