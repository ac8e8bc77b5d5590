/**
 * The sentence at the top of the overview. It is the console's own: a fleet whose `health` is `healthy` may still have failed work,
 * and then the sentence begins with that work.
 */
import { sumOf } from '../../../lib/sum.ts';
import { past, present, type InTense } from '../../../lib/tense.ts';
import type { Overview } from '../../api/shapes.ts';
import { isAllPaused } from '../../parts/health-text.ts';
import type { Glyph } from '../../parts/icon.tsx';
import { capitalised, plural } from '../../parts/wording.ts';

export interface Headline {
  readonly sentence: string;
  /** The same in a word or two, for the top bar and the window's title. */
  readonly brief: string;
  readonly glyph: Glyph;
  readonly tone: '' | 'warn' | 'bad';
}

/** The list below the sentence has the other troubles. */
const TROUBLES_MAX = 2;

export function headlineOf(fleet: Overview): Headline {
  const { status, is_past: isPast } = fleet;
  const verb = isPast ? past : present;
  if (!status.has_leader) {
    const sentence = `The fleet ${verb('has', 'had')} no leader, so no work ${verb('starts', 'started')}.`;
    return { sentence, brief: 'no leader', glyph: 'none', tone: 'bad' };
  }
  if (status.hold !== undefined) {
    const sentence = `The fleet ${verb('is', 'was')} held after a restore.`;
    return { sentence, brief: 'held', glyph: 'pause', tone: status.health === 'unhealthy' ? 'bad' : 'warn' };
  }
  const troubles = troublesOf(fleet, verb).slice(0, TROUBLES_MAX);
  const sentence = `${capitalised(sentenceOf(status, troubles, verb))}.`;
  if (status.health === 'unhealthy') return { sentence, brief: 'unhealthy', glyph: 'attention', tone: 'bad' };
  if (isAllPaused(status)) return { sentence, brief: 'paused', glyph: 'pause', tone: 'warn' };
  if (status.health === 'healthy' && troubles.length === 0)
    return { sentence, brief: 'healthy', glyph: 'completed', tone: '' };
  const brief = status.health === 'degraded' ? 'degraded' : `${verb('needs', 'needed')} attention`;
  return { sentence, brief, glyph: 'attention', tone: 'warn' };
}

function sentenceOf(status: Overview['status'], troubles: readonly string[], verb: InTense): string {
  const isHealthy = status.health === 'healthy';
  const pause = isAllPaused(status) ? 'paused' : status.pauses.length > 0 ? 'partly paused' : '';
  const state = pause === '' ? status.health : `${status.health} ${isHealthy ? 'but' : 'and'} ${pause}`;
  const fleet = `the fleet ${verb('is', 'was')} ${state}`;
  const isWell = isHealthy && pause === '';
  if (troubles.length > 0)
    return isWell ? `${troubles.join(' and ')}, though ${fleet}` : `${troubles.join(', ')}, and ${fleet}`;
  if (isWell) return `${fleet}, and nothing ${verb('needs', 'needed')} attention`;
  const { running, assigned } = status.tasks.by_status;
  return `${fleet}, with ${plural(running + assigned, 'task')} running`;
}

/** A clause for each kind of trouble in the user's work, the gravest first. */
function troublesOf({ status, attention, reasons, runs, work }: Overview, verb: InTense): string[] {
  const has = (kind: Overview['attention'][number]['kind']): boolean =>
    attention.some((each) => each.kind === kind);
  const have = (number: number, what: string): string =>
    `${plural(number, 'task')} ${verb(number === 1 ? 'has' : 'have', 'had')} ${what}`;
  const { failed } = status.tasks.by_status;
  // Failed tasks are kept for long. They are named only while some of them need attention.
  const isFailing =
    attention.some(
      ({ kind, code }) => kind === 'failures' && code !== 'unfinished_runs' && code !== 'overtaken_work',
    ) || reasons.some(({ filter }) => filter?.status === 'failed');
  const diverged = sumOf(runs, (row) => row.diverged ?? 0);
  const { open } = status.proposals.by_status;
  const hasFailedVotes = attention.some(({ kind, since }) => kind === 'vote' && since !== undefined);
  const clauses = [
    failed > 0 && isFailing && have(failed, 'failed'),
    diverged > 0 && have(diverged, 'diverged'),
    attention.some(({ code }) => code === 'unfinished_runs') &&
      `cancelled runs ${verb('are', 'were')} unfinished`,
    attention.some(({ code }) => code === 'overtaken_work') &&
      `runs ${verb('have', 'had')} overtaken open steps`,
    has('rejections') && `actors ${verb('have', 'had')} rejected calls`,
    work.some(({ state }) => state === 'stuck') && `some work ${verb('has', 'had')} no agent`,
    has('stuck') && `some work ${verb('seems', 'seemed')} stuck`,
    has('schedule') && `a schedule ${verb('needs', 'needed')} attention`,
    has('vote') &&
      (hasFailedVotes
        ? `votes ${verb('need', 'needed')} attention`
        : open > 1
          ? `${plural(open, 'vote')} ${verb('are', 'were')} still undecided`
          : `a vote ${verb('is', 'was')} still undecided`),
    has('capacity') && `a limit ${verb('is', 'was')} nearly reached`,
    // The type of a diverged task may have no row.
    diverged === 0 && has('diverged') && `tasks ${verb('have', 'had')} diverged`,
  ];
  return clauses.filter((clause) => clause !== false);
}
