/** `conclave type` shows the steps, the methods and the versions of one task type. */
import type { Command } from 'commander';
import { TALLY_CALLS } from '../../domain/calls/method-counts.ts';
import { removalTexts } from '../../domain/versions/version-text.ts';
import { FIRST_VERSION } from '../../domain/versions/versions.ts';
import type { MethodSummary, StepSummary, TypeSummary, VersionSummary } from '../../index.ts';
import { counted } from '../../lib/counted.ts';
import { duration } from '../../lib/duration.ts';
import { shellQuoted, withFleetOption } from '../../lib/suggestions.ts';
import { onFleet, type Connected } from '../fleet-connection.ts';
import { integer, name } from '../input/values.ts';
import { ago, percent, tableOf, type Cell } from '../output/output.ts';
import { colors, type Printable } from '../output/styled.ts';

export function addType(program: Command): void {
  program
    .command('type')
    .description("show a type's steps, methods and versions: where tasks wait, what is slow, and what fails")
    .argument('<type>', 'the task type', name('type', 'type'))
    .option(
      '--on-version <n>',
      'only the steps and calls of this version',
      integer('onVersion', { min: FIRST_VERSION }),
    )
    .action(onFleet(show));
}

async function show(
  { fleet, print }: Connected,
  type: string,
  { onVersion }: { readonly onVersion?: number },
): Promise<void> {
  const summary = await fleet.type(type, { onVersion });
  print(summary, () => [
    ...methodsText(summary, fleet.name),
    ...blockedText(summary, fleet.name),
    ...stepsText(summary),
    ...versionsText(summary),
    ...heldText(summary, fleet.name),
  ]);
}

function methodsText({ type, methods }: TypeSummary, fleet: string): Printable[] {
  if (methods === undefined) return [];
  const titles = [
    'method',
    'version',
    'calls',
    'rejected',
    'not awaited',
    'rejected lately',
    'p50',
    'p95',
    'last call',
    'last rejected',
  ];
  const errors = methods.some(({ rejected }) => rejected > 0)
    ? [`for the errors: ${withFleetOption('conclave failures', fleet)} --type ${shellQuoted(type)}`]
    : [];
  const note = `the share and the durations are of each method's latest calls, up to ${2 * TALLY_CALLS}`;
  return [tableOf(titles, methods.map(methodRow)), note, ...errors];
}

function methodRow(row: MethodSummary): Cell[] {
  const { method, version, calls, rejected, unawaited, rejectedShare, durationMs, lastAt, lastRejectedAt } =
    row;
  const rejections = [failures(rejected), failures(unawaited), percent(rejectedShare + Number.EPSILON)];
  const latest = [ago(lastAt), lastRejectedAt === null ? null : ago(lastRejectedAt)];
  return [method, version, calls, ...rejections, ...times(durationMs), ...latest];
}

function blockedText({ blocked }: TypeSummary, fleet: string): Printable[] {
  if (blocked === undefined) return [];
  const rows = blocked.actors.map(({ id, name: actor, call }) => [
    id,
    actor,
    call.number,
    call.method,
    ago(call.since),
    call.waiting,
  ]);
  const drop = withFleetOption(
    '`conclave retry TASK --skip --call N` drops a call and its changes to the state; the effects of its steps stay, unless they have an undo',
    fleet,
  );
  return [
    '',
    tableOf(['task', 'blocked actor', 'call', 'method', 'began', 'calls behind it'], rows),
    `${rows.length < blocked.total ? `${rows.length} of ${blocked.total} shown; ` : ''}${drop}`,
  ];
}

function heldText({ type, diverged, unread, methods, blocked }: TypeSummary, fleet: string): Printable[] {
  const list = `${withFleetOption('conclave tasks', fleet)} --type ${shellQuoted(type)}`;
  const lines = [
    ...(diverged === undefined ? [] : [`${counted(diverged, 'diverged task')}: ${list} --diverged`]),
    // The unread messages of an actor are its calls.
    ...(unread === undefined || (methods ?? blocked) !== undefined
      ? []
      : [`${counted(unread, 'waiting task')} with unread messages: ${list} --unread`]),
  ];
  return lines.length === 0 ? [] : ['', ...lines];
}

function stepsText({ steps, methods, blocked, sampled, unreadable }: TypeSummary): Printable[] {
  const lacking =
    unreadable === 0 ? [] : [`${counted(unreadable, 'task')} could not be read from the value stream`];
  // An actor keeps only the steps of its current call.
  if (steps.length === 0) return methods === undefined ? ['no steps', ...lacking] : lacking;
  const titles = [
    'step',
    'kind',
    'waiting',
    'longest',
    'running',
    'failed',
    'tries',
    'failed tries',
    'p50',
    'p95',
  ];
  return [
    ...((methods ?? blocked) === undefined ? [] : ['']),
    tableOf(titles, steps.map(stepRow)),
    `tries and durations are of the latest ${counted(sampled, 'task')}`,
    ...lacking,
  ];
}

function stepRow(row: StepSummary): Cell[] {
  const { step, kind, waiting, oldestAt, running, failed, tries, failedTries, durationMs } = row;
  const longest = oldestAt === null ? null : duration(Math.max(0, Date.now() - oldestAt));
  const now = [waiting, longest, running, failures(failed)];
  return [step ?? '(other steps)', kind, ...now, tries, failures(failedTries), ...times(durationMs)];
}

function versionsText({ versions, versionsTotal }: TypeSummary): Printable[] {
  if (versions.length === 0) return [];
  const titles = [
    'version',
    'agents',
    'open',
    'started on it',
    'completed',
    'failed',
    'failed lately',
    'run p50',
    'run p95',
  ];
  const more =
    versions.length < versionsTotal ? [`${versions.length} of ${versionsTotal} versions shown`] : [];
  return ['', tableOf(titles, versions.map(versionRow)), ...more, ...removalTexts(versions)];
}

function versionRow(row: VersionSummary): Cell[] {
  const { version, agents, open, openStarted, completed, failed, failedShare, runMs } = row;
  const share = failedShare === null ? null : percent(failedShare + Number.EPSILON);
  return [version, agents, open, openStarted, completed, failures(failed), share, ...times(runMs)];
}

function failures(count: number): Cell {
  return count === 0 ? 0 : colors.red(String(count));
}

function times(quantiles: StepSummary['durationMs']): Cell[] {
  return quantiles === null ? [null, null] : [duration(quantiles.p50), duration(quantiles.p95)];
}
