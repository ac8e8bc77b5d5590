/** Why the fleet is unhealthy, in short sentences with their consequences. The rules are those of `health.ts`. */
import { outdatedReason, unmetReason, unmetRemedy, type Unmet } from '../../../domain/health/health.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import type { InTense } from '../../../lib/tense.ts';
import type { WorkProblem } from '../../../domain/base/work-problems.ts';
import type { OverviewView } from '../../../wire/views/overview.ts';
import type { StatusView } from '../../../wire/views/views.ts';
import type { Seen } from '../views/views.ts';
import { lostBy } from './losses.ts';
import { firstSinceOf, sinceOf, type RowContext } from './rows.ts';
import type { Survey } from './survey.ts';
import { byKind, groupText, sharedBy } from './troubled.ts';
import { counted } from '../../../lib/counted.ts';

export type Reason = OverviewView['reasons'][number];

export interface Judged {
  readonly state: FleetState;
  readonly status: StatusView;
  readonly survey: Survey;
  readonly standing: RowContext;
  readonly unmet: readonly Unmet[];
  readonly problems: readonly WorkProblem[];
  /** Why NATS or the ledger is unreachable, or null. */
  readonly fault: string | null;
  readonly verb: InTense;
}

const REASONS_MAX = 5;

function reason(tone: Reason['tone'], glyph: Reason['glyph'], text: string, more?: Partial<Reason>): Reason {
  return { detail: null, since: null, view: null, id: null, tone, glyph, text, ...more };
}

export function reasonsOf(judged: Judged): Reason[] {
  const { state, status, survey, fault, verb } = judged;
  // A silent leader gets a reason of its own.
  const suspects = survey.suspects.filter(({ member }) => status.hasLeader || member.id !== state.leader?.id);
  if (status.health === 'healthy') return [];
  const reasons: Reason[] = [];
  if (fault !== null) reasons.push(reason('bad', 'attention', fault));
  if (!status.hasLeader) reasons.push(...leaderless(judged));
  else if (survey.members.length === 0)
    reasons.push(reason('bad', 'none', `there ${verb('are', 'were')} no agents`, { view: 'agents' }));
  reasons.push(...judged.problems.map(workReason));
  reasons.push(...groupReasons(survey.dead, judged), ...groupReasons(suspects, judged));
  for (const each of judged.unmet) {
    const remedy = unmetRemedy(each, status.fleet);
    reasons.push(
      reason('bad', 'none', unmetReason(each, verb), { view: 'tasks', ...(remedy !== null && { remedy }) }),
    );
  }
  for (const { id, format } of status.format?.behind ?? [])
    if (format < state.format)
      reasons.push(reason('warn', 'attention', outdatedReason(id), { view: 'agents', id }));
  const average = status.reasons.find((text) => text.startsWith('average health'));
  if (average !== undefined) reasons.push(reason('warn', 'attention', average, { view: 'agents' }));
  return reasons.slice(0, REASONS_MAX);
}

function workReason({ cause, subject, count, text, remedy }: WorkProblem): Reason {
  const links: Readonly<Record<string, Partial<Reason>>> = {
    hung_handlers: { view: 'agents', id: count === 1 ? subject : null },
    starved_tasks: { view: 'tasks', filter: { status: 'open', type: subject } },
    failing_tasks: { view: 'failures', filter: { status: 'failed', type: subject } },
  };
  return reason('warn', 'attention', text, { ...links[cause], remedy });
}

function leaderless({ state, status, standing, survey, verb }: Judged): Reason[] {
  const { leader } = state;
  const { byStatus } = status.tasks;
  const running = byStatus.assigned + byStatus.running + byStatus.cancelling;
  const last = survey.members.find(({ member }) => member.id === leader?.id);
  const why =
    last?.state === 'suspect'
      ? reason('bad', 'suspect', `${last.member.id} ${verb('is', 'was')} not responding`, {
          since: sinceOf(last, standing),
        })
      : reason('bad', 'none', `no agent ${verb('is', 'was')} leading`);
  const reasons: Reason[] = [{ ...why, view: 'elections', id: leader?.id ?? null }];
  if (running > 0) {
    const detail = `${counted(running, 'task')}; results ${verb('are', 'were')} held until a leader ${verb('is', 'was')} elected`;
    reasons.push(reason('plain', 'runs', `running tasks ${verb('continue', 'continued')}`, { detail }));
  }
  const { pending } = byStatus;
  const detail = pending === 0 ? null : `${counted(pending, 'task')} waiting`;
  return [...reasons, reason('plain', 'waits', `no new tasks ${verb('are', 'were')} assigned`, { detail })];
}

/** All dead agents, or all suspects, in one sentence. */
function groupReasons(group: readonly Seen[], { state, survey, standing, verb }: Judged): Reason[] {
  const [first, second] = group;
  if (first === undefined) return [];
  const isDead = first.state === 'dead';
  const tone = isDead ? 'bad' : 'warn';
  const word = isDead ? 'dead' : 'suspect';
  const more = { since: firstSinceOf(group, standing), view: 'agents' } as const;
  const { id } = first.member;
  if (second === undefined) {
    const detail = isDead ? afterDeath(first, state) : deafness(first);
    return [reason(tone, word, `${id} ${verb('is', 'was')} ${word}`, { ...more, detail, id })];
  }
  const who = group.length === 2 ? `${id} and ${second.member.id}` : groupText(group);
  const detail = sharedText(group, survey.members);
  return [reason(tone, word, `${who} ${verb('are', 'were')} ${word}`, { ...more, detail })];
}

function deafness({ suspicion }: Seen): string | null {
  return suspicion === 'inbox' ? 'it sends heartbeats but does not respond to requests' : null;
}

function sharedText(group: readonly Seen[], members: readonly Seen[]): string | null {
  const shared = sharedBy(group, members);
  if (shared !== null) return `${group.length === 2 ? 'both' : 'all'} ${shared.text}`;
  const [largest = []] = byKind(group);
  if (largest.length === group.length || 2 * largest.length <= group.length) return null;
  const alike = sharedBy(largest, members);
  return `${largest.length} of them ${groupText(largest).replace(/^\d+ /, '')}${alike === null ? '' : ` ${alike.text}`}`;
}

/** What became of a dead agent's tasks. */
function afterDeath({ member }: Seen, state: FleetState): string | null {
  const attempts = lostBy(member, state);
  const lost = attempts.length;
  const elsewhere = attempts.filter(({ task, attempt }) => task.attempt > attempt).length;
  if (lost === 0) return null;
  if (elsewhere < lost) return `${elsewhere} of its ${counted(lost, 'task')} reassigned`;
  return lost === 1 ? 'its task was reassigned' : `its ${lost} tasks were reassigned`;
}
