/** The overview's lines for the findings: `reasons` for those that affect the fleet's health, and `attention` for the others. */
import { given } from '../../../domain/base/fields.ts';
import { FINDING_NAMES_MAX } from '../../../domain/base/work-problems.ts';
import type { InTense } from '../../../lib/tense.ts';
import type { OverviewView } from '../../../wire/views/overview.ts';
import type { StatusView } from '../../../wire/views/views.ts';
import type { Concern, HealthFacts, WorkSight } from '../findings/finding.ts';
import { findingsOf, namesOf, omittedOf, type FleetFinding } from '../findings/health.ts';
import { findingTable, type FindingCode, type FindingRow } from '../findings/table.ts';
import type { Seen } from '../views/views.ts';
import { lostBy } from './losses.ts';
import { firstSinceOf, sinceOf, type RowContext } from './rows.ts';
import type { Survey } from './survey.ts';
import { byKind, groupText, sharedBy } from './troubled.ts';
import { counted } from '../../../lib/counted.ts';

type Line = Omit<OverviewView['reasons'][number], 'code'>;

interface Judged extends WorkSight {
  readonly status: StatusView;
  readonly survey: Survey;
  readonly standing: RowContext;
  readonly facts: HealthFacts;
  readonly verb: InTense;
}

/** Findings of one code that are listed. The next line counts the rest, unless there is only one more. */
const FINDINGS_MAX = 3;

/** The codes about which the overview says more than their findings do, or which it marks differently. */
const ownLines: Partial<Record<FindingCode, (judged: Judged, lines: Line[]) => Line[]>> = {
  no_leader: leaderless,
  no_agents: (_, lines) => lines.map((each) => ({ ...each, glyph: 'none' })),
  no_capable_agent: (_, lines) => lines.map((each) => ({ ...each, tone: 'bad', glyph: 'none' })),
  excluded_agents: ({ failingAgents }, lines) =>
    lines.map((each) => {
      const excluded = failingAgents.find(({ agent, isExcluded }) => isExcluded && agent === each.names[0]);
      return { ...each, since: excluded?.excludedAt ?? null };
    }),
  dead_agents: (judged) => groupLines(judged.survey.dead, judged),
  suspect_agents: (judged) => {
    const { state, status, survey } = judged;
    // The lines of `no_leader` already name a silent leader.
    const others = survey.suspects.filter(({ member }) => status.hasLeader || member.id !== state.leader?.id);
    return groupLines(others, judged);
  },
};

export function findingLines(judged: Judged): Pick<OverviewView, 'reasons' | 'attention'> {
  const { facts, verb, about } = judged;
  const [reasons, attention]: [OverviewView['reasons'][number][], Concern[]] = [[], []];
  for (const [code, all] of Map.groupBy(findingsOf(facts, verb, judged), (each) => each.code)) {
    const row: FindingRow = findingTable[code];
    const total = all.length + (about === undefined ? omittedOf(code, facts) : 0);
    const shown = all.slice(0, total > FINDINGS_MAX + 1 ? FINDINGS_MAX : total);
    const rest = total - shown.length;
    if (row.severity === 'attention') {
      const { kind, page: view, noun, filter } = row;
      attention.push(...shown.map((each) => ({ code, kind, view, ...shownOf(each) })));
      const more = { text: `and ${rest} more ${noun}s`, names: [], isRest: true, ...given({ filter }) };
      if (rest > 0) attention.push({ code, kind, view, ...more });
    } else {
      const tone = row.severity === 'unhealthy' ? 'bad' : 'warn';
      const lines = shown.map((each) =>
        line(tone, 'attention', each.text, { view: row.page, ...shownOf(each) }),
      );
      if (rest > 0) lines.push(line(tone, 'attention', `and ${rest} more like these`, { view: row.page }));
      reasons.push(...(ownLines[code]?.(judged, lines) ?? lines).map((each) => ({ code, ...each })));
    }
  }
  return { reasons, attention };
}

function shownOf(finding: FleetFinding) {
  const { text, detail, remedy, since, until, view, id, filter } = finding;
  const names = namesOf(finding).slice(0, FINDING_NAMES_MAX);
  return { text, names, ...given({ detail, remedy, since, until, view, id, filter }) };
}

function line(tone: Line['tone'], glyph: Line['glyph'], text: string, more?: Partial<Line>): Line {
  return { names: [], detail: null, since: null, view: null, id: null, tone, glyph, text, ...more };
}

function leaderless({ state, status, standing, survey, verb }: Judged): Line[] {
  const { leader } = state;
  const { byStatus } = status.tasks;
  const running = byStatus.assigned + byStatus.running + byStatus.cancelling;
  const last = survey.members.find(({ member }) => member.id === leader?.id);
  const why =
    last?.state === 'suspect'
      ? line('bad', 'suspect', `${last.member.id} ${verb('is', 'was')} not responding`, {
          since: sinceOf(last, standing),
        })
      : line('bad', 'none', `no agent ${verb('is', 'was')} leading`);
  const lines: Line[] = [{ ...why, view: 'elections', ...(leader && { names: [leader.id] }) }];
  if (running > 0) {
    const detail = `${counted(running, 'task')}; results ${verb('are', 'were')} held until a leader ${verb('is', 'was')} elected`;
    lines.push(line('plain', 'runs', `running tasks ${verb('continue', 'continued')}`, { detail }));
  }
  const { pending } = byStatus;
  const detail = pending === 0 ? null : `${counted(pending, 'task')} waiting`;
  return [...lines, line('plain', 'waits', `no new tasks ${verb('are', 'were')} assigned`, { detail })];
}

/** All dead agents, or all suspects, in one sentence. */
function groupLines(all: readonly Seen[], { state, survey, standing, verb, about }: Judged): Line[] {
  const group = about === undefined ? all : all.filter(({ member }) => member.id === about);
  const [first, second] = group;
  if (first === undefined) return [];
  const isDead = first.state === 'dead';
  const tone = isDead ? 'bad' : 'warn';
  const word = isDead ? 'dead' : 'suspect';
  const names = group.slice(0, FINDING_NAMES_MAX).map(({ member }) => member.id);
  const more = { names, since: firstSinceOf(group, standing), view: 'agents' } as const;
  const { id } = first.member;
  if (second === undefined) {
    const detail = isDead ? afterDeath(first, state) : deafness(first);
    return [line(tone, word, `${id} ${verb('is', 'was')} ${word}`, { ...more, detail, id })];
  }
  const who = group.length === 2 ? `${id} and ${second.member.id}` : groupText(group);
  const detail = sharedText(group, survey.members);
  return [line(tone, word, `${who} ${verb('are', 'were')} ${word}`, { ...more, detail })];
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
function afterDeath({ member }: Seen, state: Judged['state']): string | null {
  const attempts = lostBy(member, state);
  const lost = attempts.length;
  const elsewhere = attempts.filter(({ task, attempt }) => task.attempt > attempt).length;
  if (lost === 0) return null;
  if (elsewhere < lost) return `${elsewhere} of its ${counted(lost, 'task')} reassigned`;
  return lost === 1 ? 'its task was reassigned' : `its ${lost} tasks were reassigned`;
}
