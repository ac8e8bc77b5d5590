/** Why the fleet is not healthy, in short sentences with what follows from it. The rules are those of `health.ts`. */
import { unmetReason, type Unmet } from '../../../domain/health.ts';
import { partsOfKey, type FleetState } from '../../../domain/state.ts';
import type { InTense } from '../../../domain/tense.ts';
import type { OverviewView } from '../../../wire/overview.ts';
import type { StatusView } from '../../../wire/views.ts';
import type { Seen } from '../views.ts';
import { sinceOf, type RowContext } from './rows.ts';
import type { Survey } from './survey.ts';
import { byKind, groupText, sharedBy } from './troubled.ts';
import { counted } from '../task-lines.ts';

export type Reason = OverviewView['reasons'][number];

export interface Judged {
  readonly state: FleetState;
  readonly status: StatusView;
  readonly survey: Survey;
  readonly standing: RowContext;
  readonly unmet: readonly Unmet[];
  /** NATS or the ledger cannot be reached; null: they can. */
  readonly trouble: string | null;
  readonly verb: InTense;
}

const REASONS_MAX = 5;
/** Lost attempts of one agent that are looked at. */
const LOST_MAX = 1_000;
const none = { detail: null, since: null, view: null, id: null } as const;

export function reasonsOf(judged: Judged): Reason[] {
  const { state, status, survey, trouble, verb } = judged;
  // Who is missed most is told as such.
  const suspects = survey.suspects.filter(({ member }) => status.hasLeader || member.id !== state.leader?.id);
  if (status.health === 'healthy') return [];
  const reasons: Reason[] = [];
  if (trouble !== null) reasons.push({ ...none, tone: 'bad', glyph: 'attention', text: trouble });
  if (!status.hasLeader) reasons.push(...leaderless(judged));
  else if (survey.members.length === 0)
    reasons.push({
      ...none,
      tone: 'bad',
      glyph: 'none',
      text: `there ${verb('are', 'were')} no agents`,
      view: 'agents',
    });
  reasons.push(...groupReasons(survey.dead, judged), ...groupReasons(suspects, judged));
  for (const each of judged.unmet)
    reasons.push({ ...none, tone: 'bad', glyph: 'none', text: unmetReason(each, verb), view: 'tasks' });
  const average = status.reasons.find((text) => text.startsWith('average health'));
  if (average !== undefined)
    reasons.push({ ...none, tone: 'warn', glyph: 'attention', text: average, view: 'agents' });
  return reasons.slice(0, REASONS_MAX);
}

function leaderless({ state, status, standing, survey, verb }: Judged): Reason[] {
  const { leader } = state;
  const { byStatus } = status.tasks;
  const running = byStatus.assigned + byStatus.running + byStatus.cancelling;
  const last = survey.members.find(({ member }) => member.id === leader?.id);
  const isSilent = last?.state === 'suspect';
  const why: Reason =
    isSilent && leader !== null
      ? {
          ...none,
          tone: 'bad',
          glyph: 'suspect',
          text: `${leader.id} ${verb('is', 'was')} silent`,
          since: sinceOf(last, standing),
        }
      : { ...none, tone: 'bad', glyph: 'none', text: `nobody ${verb('leads', 'led')}` };
  return [
    { ...why, view: 'elections', id: leader?.id ?? null },
    ...(running === 0
      ? []
      : [
          {
            ...none,
            tone: 'plain' as const,
            glyph: 'runs' as const,
            text: `what ${verb('runs goes', 'ran went')} on`,
            detail: `${counted(running, 'task')}; results ${verb('are', 'were')} kept until somebody ${verb('leads', 'led')}`,
          },
        ]),
    {
      ...none,
      tone: 'plain',
      glyph: 'waits',
      text: `nothing new ${verb('is', 'was')} assigned`,
      detail:
        byStatus.pending === 0
          ? null
          : `${counted(byStatus.pending, 'task')} ${verb(byStatus.pending === 1 ? 'waits' : 'wait', 'waited')}`,
    },
  ];
}

/** All dead agents, or all suspects, in one sentence. */
function groupReasons(group: readonly Seen[], { state, survey, standing, verb }: Judged): Reason[] {
  const [first, second] = group;
  if (first === undefined) return [];
  const isDead = first.state === 'dead';
  const look = {
    ...none,
    tone: isDead ? 'bad' : 'warn',
    glyph: isDead ? 'dead' : 'suspect',
    view: 'agents',
  } as const;
  const word = isDead ? 'dead' : 'suspect';
  const times = group.flatMap((seen) => sinceOf(seen, standing) ?? []);
  const since = times.length === 0 ? null : Math.min(...times);
  if (second === undefined) {
    const detail = isDead ? afterDeath(first, state) : deafness(first);
    return [
      {
        ...look,
        text: `${first.member.id} ${verb('is', 'was')} ${word}`,
        detail,
        since,
        id: first.member.id,
      },
    ];
  }
  const who = group.length === 2 ? `${first.member.id} and ${second.member.id}` : groupText(group);
  return [
    {
      ...look,
      text: `${who} ${verb('are', 'were')} ${word}`,
      detail: sharedText(group, survey.members),
      since,
    },
  ];
}

function deafness({ suspicion }: Seen): string | null {
  return suspicion === 'inbox' ? 'it beats, but does not answer its inbox' : null;
}

function sharedText(group: readonly Seen[], members: readonly Seen[]): string | null {
  const shared = sharedBy(group, members);
  if (shared !== null) return `${group.length === 2 ? 'both' : 'all'} ${shared.text}`;
  const [largest = []] = byKind(group);
  if (largest.length === group.length || 2 * largest.length <= group.length) return null;
  const alike = sharedBy(largest, members);
  return `${largest.length} of them ${groupText(largest).replace(/^\d+ /, '')}${alike === null ? '' : ` ${alike.text}`}`;
}

/** What became of the tasks that it had. */
function afterDeath({ member }: Seen, { tasks }: FleetState): string | null {
  let lost = 0;
  let elsewhere = 0;
  for (const key of [...member.lost].slice(0, LOST_MAX)) {
    const { id, attempt } = partsOfKey(key);
    const task = tasks.get(id);
    if (task === undefined) continue;
    lost += 1;
    if (task.attempt > attempt) elsewhere += 1;
  }
  if (lost === 0) return null;
  if (elsewhere < lost) return `${elsewhere} of its ${counted(lost, 'task')} went on elsewhere`;
  return lost === 1 ? 'its task went on elsewhere' : `its ${lost} tasks went on elsewhere`;
}
