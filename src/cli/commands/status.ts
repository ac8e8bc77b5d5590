/** `conclave status`: prints a one-page summary of the fleet. */
import { isVacancyAtMost } from '../../domain/leadership/vacancy.ts';
import { namesAndRest } from '../../lib/name-list.ts';
import { byteSize } from '../../lib/byte-size.ts';
import { counted } from '../../lib/counted.ts';
import { sourceText } from '../../lib/source-text.ts';
import { duration } from '../../lib/duration.ts';
import type { Command } from 'commander';
import type { StatusView, TermView } from '../../index.ts';
import { exitCodes } from '../exit-codes.ts';
import { onFleet, type Connected } from '../fleet-connection.ts';
import { countsOf, factsOf, rounded, tableOf, type Cell, type Fact } from '../output/output.ts';
import { pauseNote } from '../output/pause-note.ts';
import { colors, paragraphs, compose, type Printable } from '../output/styled.ts';
import { withFleetOption } from '../../lib/suggestions.ts';
import { fullestOf, useText } from '../../domain/capacity/fullness.ts';

export function addStatus(program: Command): void {
  program
    .command('status')
    .description('show health, leader, term, agents, tasks, proposals, recoveries')
    .option('--terms', 'also list the latest 100 terms and their leaders')
    .action(onFleet(status));
}

async function status(
  { fleet, shared, print }: Connected,
  options: { readonly terms?: true },
): Promise<void> {
  const view = await fleet.status({ timeoutMs: shared.timeoutMs });
  if (!view.hasLeader) process.exitCode = exitCodes.failed;
  if (options.terms !== true) {
    print(view, () => statusText(view));
    return;
  }
  const { terms } = await fleet.election();
  print({ ...view, terms }, () => paragraphs([statusText(view), termsText(terms)]));
}

function termsText(terms: readonly TermView[]): Printable {
  const rows = terms.map(({ term, leader, sequence, startedAt, endedAt, cause, vacancyMs }) => {
    const lasted = endedAt === null ? null : duration(endedAt - startedAt);
    const vacancy = `${isVacancyAtMost(cause, vacancyMs) ? 'at most ' : ''}${duration(vacancyMs)}`;
    return [term, leader, sequence, new Date(startedAt).toISOString(), lasted, cause, vacancy];
  });
  return tableOf(['term', 'leader', 'entry', 'since', 'lasted', 'cause', 'leaderless for'], rows);
}

export function statusText(view: StatusView): Printable {
  return factsOf(factsAbout(view));
}

function factsAbout(view: StatusView): Fact[] {
  const { election, recovery, tasks, proposals } = view;
  const { cause, durationMs, candidates } = election;
  const fullest = view.capacity && fullestOf(view.capacity);
  const how =
    cause === null ? null : `${cause}${durationMs === null ? '' : `, took ${duration(durationMs)}`}`;
  const paused = view.pauses.map(({ name, since, until, by, reason }) => {
    const who = by === null ? '' : ` by ${by}`;
    const end = until === undefined ? '' : ` until ${new Date(until).toISOString()}`;
    return `${name}, since ${new Date(since).toISOString()}${end}${who}${reason === null ? '' : `: ${reason}`}`;
  });
  return [
    ['fleet', view.fleet],
    ['health', healthText(view)],
    ['leader', view.leader ?? 'none'],
    ['term', `${view.term}${view.sinceMs === null ? '' : `, for ${duration(view.sinceMs)}`}`],
    ['last election', how],
    ['candidates', candidates.map(({ id, score }) => `${id} (${rounded(score)})`).join(', ')],
    ['elections', `${election.elections}, ${counted(election.leaderChanges, 'leader change')}`],
    ['agents', agentsText(view.agents)],
    ['tasks', `${countsOf(tasks.byStatus)}; ${tasks.retries} retries`],
    ...(tasks.droppedEarly === undefined
      ? []
      : [
          [
            'dropped early',
            `${counted(tasks.droppedEarly, 'ended task')}, to free space in the value stream`,
          ] as const,
        ]),
    ...(view.history === undefined ? [] : [['history', historyText(view.history)] as const]),
    ...(view.archive === undefined ? [] : [['archive', archiveText(view.archive)] as const]),
    ['types', countsOf(tasks.byType)],
    ...(paused.length === 0 ? [] : [['paused', paused] as const]),
    ...(view.hold === undefined ? [] : [['hold', holdText(view.hold)] as const]),
    ...sourceFacts(view),
    ['throughput', paceText(tasks)],
    ['proposals', countsOf(proposals.byStatus)],
    [
      'recovery',
      `${counted(recovery.deaths, 'death')}, ${counted(recovery.reassigned, 'attempt')} lost, ${counted(recovery.reElections, 're-election')}`,
    ],
    ...(fullest === undefined ? [] : [['capacity', useText(fullest)] as const]),
    ['ledger', ledgerText(view)],
    ...(view.ledgerRoundTripMs === undefined
      ? []
      : [['round trip', `${view.ledgerRoundTripMs} ms from the leader to the ledger`] as const]),
    ['durability', durabilityText(view.durability)],
  ];
}

function historyText({ since, reachMs }: NonNullable<StatusView['history']>): string {
  return `ended runs reach back ${duration(reachMs)}, to ${new Date(since).toISOString()}`;
}

function archiveText({ runs, keys, bytes }: NonNullable<StatusView['archive']>): string {
  return `${counted(runs, 'run')} and ${counted(keys, 'key')} in ${byteSize(bytes)}`;
}

function sourceFacts({ sources }: StatusView): Fact[] {
  return sources === undefined
    ? []
    : [['sources', sources.map((each) => `${each.name}: ${sourceText(each)}`)]];
}

function holdText({ since, datedAt }: NonNullable<StatusView['hold']>): string {
  return `since ${new Date(since).toISOString()}; new messages are dated at the backup, ${new Date(datedAt).toISOString()}`;
}

function ledgerText({ sequence, format }: StatusView): string[] {
  const { current, latest, behind, behindTotal } = format;
  const lines = [`${sequence} entries, format ${current}`];
  if (current < latest && behindTotal === 0)
    lines.push(`format ${latest} follows once all electable agents have agreed for formatDelayMs`);
  if (current < latest && behindTotal > 0) {
    const names = namesAndRest(
      behind.map(({ id }) => id),
      behindTotal,
    );
    lines.push(`format ${latest} waits for ${names} (older release, or lower formatMax)`);
  }
  return lines;
}

function healthText({ fleet, health, reasons, pauses }: StatusView): Cell[] {
  const color = { healthy: colors.green, degraded: colors.yellow, unhealthy: colors.red }[health];
  return [
    compose`${color(health)}${pauseNote({ pauses })}`,
    ...reasons.map((reason) => listItem(withFleetOption(reason, fleet))),
  ];
}

function durabilityText({ word, meaning, reasons, version }: StatusView['durability']): Cell[] {
  const color = { durable: colors.green, unknown: colors.yellow, at_risk: colors.red }[word];
  const server = version === null ? '' : `; nats-server ${version}`;
  return [compose`${color(word.replace('_', ' '))}: ${meaning}${server}`, ...reasons.map(listItem)];
}

function listItem(text: string): string {
  return `- ${text}`;
}

function agentsText({ alive, suspect, draining, dead, left, ...of }: StatusView['agents']): string {
  const counts = countsOf({ alive, suspect, draining, dead, left });
  const { averageHealth, averageLoad } = of;
  if (averageHealth === null || averageLoad === null) return counts;
  return `${counts}; health ${rounded(averageHealth)}, load ${rounded(averageLoad)} on average`;
}

function paceText({
  completedPerMinute,
  failedPerMinute,
  waitingMs,
  oldestWaitingMs,
}: StatusView['tasks']): string {
  const parts = [`${completedPerMinute} completed in the last minute`];
  if (failedPerMinute > 0) parts.push(`${failedPerMinute} failed`);
  if (waitingMs !== null) parts.push(`assigned after ${duration(waitingMs)}`);
  if (oldestWaitingMs !== null) parts.push(`the oldest has waited ${duration(oldestWaitingMs)}`);
  return parts.join(', ');
}
