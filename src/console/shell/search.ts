/** Searches names, tags, times, entries, agents, schedules, types, groups, tasks and votes. Each kind is queried separately, so one failure does not hide the other results. */
import { parseLocalTime, zoneText } from '../../lib/parse/local-time.ts';
import { isRecordId } from '../../lib/parse/id.ts';
import { read as readNow, type Query } from '../api/request.ts';
import type { Agent, Limits, Page, Proposal, Schedule, Task } from '../api/shapes.ts';
import type { Glyph } from '../parts/icon.tsx';
import { clock, count, zone, plural } from '../parts/wording.ts';
import { history } from '../state/history.ts';
import { ledgerNow, live } from '../state/live.ts';
import { failureOf } from '../state/failed-reads.ts';
import { at, type Route } from '../state/route.ts';
import { overview } from '../state/shown.ts';
import { markOf } from '../views/tasks/standing.ts';
import { headingOfVote } from '../views/votes/subject.ts';
import { SUBJECT_LENGTH } from '../../domain/votes/vote-title.ts';
import { truncated } from '../../lib/cut-text.ts';

export interface Finding {
  readonly glyph: Glyph;
  readonly text: string;
  readonly kind: string;
  readonly to: Partial<Route>;
}

const EACH = 6;
/** The API cannot search votes, so the page reads the newest ones. */
const VOTES_SEARCHED = 1_000;
/** The text of the latest search. Earlier ones stop. */
let latest = '';

export interface Results {
  readonly findings: readonly Finding[];
  /** Why a kind could not be searched, or null. */
  readonly problem: string | null;
}

/** Calls `show` with the results so far. Later ones are appended. */
export async function search(text: string, show: (results: Results) => void): Promise<void> {
  latest = text;
  if (text === '') {
    show({ findings: [], problem: null });
    return;
  }
  const kinds = [addressed, tags, times, entries, agents, schedules, types, groups];
  // The search of payloads may take many requests, so the rest does not wait for it.
  const slow = settled([tasks(text), votes(text)]);
  const quick = await settled(kinds.map((kind) => kind(text)));
  if (quick.findings.length > 0) show(quick);
  const rest = await slow;
  // Enter opens the first finding, so the offer to search the archive follows every real match.
  const rankOf = ({ to }: Finding): number => Number(to.filter?.['status'] === 'archived');
  const isNew = ({ to }: Finding): boolean =>
    !quick.findings.some((each) => each.to.id !== undefined && each.to.id === to.id);
  const findings = [...quick.findings, ...rest.findings.filter(isNew)].sort((a, b) => rankOf(a) - rankOf(b));
  show({ findings, problem: quick.problem ?? rest.problem });
}

/** A final refusal says that the text is no such id or name. */
async function settled(searches: readonly Promise<readonly Finding[]>[]): Promise<Results> {
  const found = await Promise.allSettled(searches);
  const failures = found.flatMap((each) => (each.status === 'rejected' ? failureOf(each.reason) : []));
  return {
    findings: found.flatMap((each) => (each.status === 'fulfilled' ? each.value : [])),
    problem: failures.find(({ isFinal }) => !isFinal)?.problem ?? null,
  };
}

/** Reads the moment that the page shows. */
function read<Answer>(path: string, query: Query = {}): Promise<Answer> {
  return readNow<Answer>(path, { ...query, at: at.value });
}

/** Only a text with a colon is taken for a time: `4711` and `5m` may be anything. */
async function times(text: string): Promise<readonly Finding[]> {
  const now = ledgerNow.value;
  const time = text.includes(':') ? parseLocalTime(text, { now, zone }) : null;
  if (time?.ok !== true) return [];
  const [when, kind] = [clock(time.value, now).replace(/:00$/, ''), zoneText(time.value, zone)];
  const to = { view: 'events', filter: { around: text }, at: null } as const;
  const events = { glyph: 'find', text: `Events around ${when}`, kind, to } as const;
  if (time.value < (history.value?.oldest?.at ?? Infinity) || time.value > now) return [events];
  const query = { time: new Date(time.value).toISOString() };
  const then = await readNow<Pick<Page<unknown>, 'as_of'>>('election', query).catch(() => null);
  if (then === null) return [events];
  return [
    events,
    { glyph: 'past', text: `The fleet at ${when}`, kind, to: { view: 'overview', at: then.as_of.sequence } },
  ];
}

function entries(text: string): Promise<readonly Finding[]> {
  const sequence = Number(text.replaceAll(',', ''));
  const newest = live.value?.sequence ?? 0;
  if (!Number.isSafeInteger(sequence) || sequence < 1 || sequence > newest) return Promise.resolve([]);
  const finding = { glyph: 'past', text: count(sequence), kind: 'ledger entry' } as const;
  return Promise.resolve([{ ...finding, to: { at: sequence } }]);
}

async function agents(text: string): Promise<readonly Finding[]> {
  const known = (overview.value?.members ?? []).map(({ id }) => id);
  const names = [...matching(known, text)];
  if (known.length === 0) names.push((await read<Agent>(`agents/${encodeURIComponent(text)}`)).agent_id);
  return names.map((id) => ({ glyph: 'alive', text: id, kind: 'agent', to: { view: 'agents', id } }));
}

function types(text: string): Promise<readonly Finding[]> {
  const known = Object.keys(overview.value?.status.tasks.by_type ?? {});
  return Promise.resolve(
    matching(known, text).map((type) => ({
      glyph: 'find',
      text: type,
      kind: 'type',
      to: { view: 'tasks', filter: { type, status: 'all' } },
    })),
  );
}

async function schedules(text: string): Promise<readonly Finding[]> {
  const names: string[] = [];
  let cursor: string | null = null;
  do {
    const page: Page<Schedule> = await read<Page<Schedule>>('schedules', { ticks: 1, limit: 500, cursor });
    names.push(...page.items.map(({ name }) => name));
    cursor = page.next_cursor;
  } while (cursor !== null && text === latest);
  return matching(names, text).map((id) => ({
    glyph: 'scheduled',
    text: id,
    kind: 'schedule',
    to: { view: 'schedules', id },
  }));
}

/** Groups have no list of their own. This finds the one with this whole name, and those that are busy under a limit. */
async function groups(text: string): Promise<readonly Finding[]> {
  const [exact, { limits }] = await Promise.all([
    read<Page<Task>>('tasks', { group: text, limit: 1, order: 'newest', preview: 0 }),
    read<Limits>('limits'),
  ]);
  const busy = limits.flatMap(({ groups: of }) => of?.top.map(({ name }) => name) ?? []);
  return matching([...(exact.items.length > 0 ? [text] : []), ...busy], text).map((group) => ({
    glyph: 'find',
    text: group,
    kind: 'group',
    to: { view: 'tasks', filter: { group, status: 'all' } },
  }));
}

async function tags(tag: string): Promise<readonly Finding[]> {
  const { items, total } = await read<Page<Task>>('tasks', { tag, limit: 1, order: 'newest', preview: 0 });
  if (items.length === 0) return [];
  const to = { view: 'tasks', filter: { tag, status: 'all' } } as const;
  return [{ glyph: 'find', text: tag, kind: `tag of ${plural(total ?? 1, 'task')}`, to }];
}

async function votes(text: string): Promise<readonly Finding[]> {
  const found: Finding[] = [];
  let cursor: string | null = null;
  let searched = 0;
  do {
    const query = { order: 'newest', limit: 250, preview: SUBJECT_LENGTH, cursor };
    const page: Page<Proposal> = await read<Page<Proposal>>('consensus/proposals', query);
    for (const vote of page.items) {
      const { proposal_id: id, proposal_type: type, status } = vote;
      const { title, subject } = headingOfVote(vote);
      const line = [title, subject].filter((part) => part !== '').join(' · ');
      if (
        id === text.toUpperCase() ||
        matching([line, type, vote.data_preview?.text ?? JSON.stringify(vote.data ?? '')], text).length > 0
      )
        found.push({
          glyph: 'ballot',
          text: truncated(line, 80),
          kind: `vote, ${status}`,
          to: { view: 'votes', id },
        });
    }
    searched += page.items.length;
    cursor = page.next_cursor;
  } while (cursor !== null && text === latest && found.length < EACH && searched < VOTES_SEARCHED);
  return found.slice(0, EACH);
}

/** The names that contain the text, an equal one first. */
function matching(names: readonly string[], text: string): readonly string[] {
  const found = [...new Set(names)].filter((name) => name.toLowerCase().includes(text.toLowerCase()));
  return found.sort((a, b) => a.length - b.length || (a < b ? -1 : 1)).slice(0, EACH);
}

function findingOf({ task_id: id, task_type: type, name, target, status, waiting, diverged }: Task): Finding {
  const where = status === 'suspended' && waiting !== undefined && waiting.states.length > 0;
  const standing =
    diverged !== undefined ? 'diverged' : where ? waiting.states.join(', ') : status.replace('_', ' ');
  return {
    glyph: markOf({ status, ...(diverged && { diverged }) }, false).glyph,
    text: name ?? `${type} ${target ?? id}`,
    kind: name === undefined ? standing : `${type}, ${standing}`,
    to: { view: 'tasks', id },
  };
}

/** The task with this id, or the latest ones with this name. A name is looked up exactly, so the usual letter cases are tried too. */
async function addressed(text: string): Promise<readonly Finding[]> {
  if (isRecordId(text)) return [findingOf(await read<Task>(`tasks/${text.toUpperCase()}?previews=true`))];
  for (const name of new Set([text, text.toLowerCase(), text.toUpperCase()])) {
    const { items } = await read<Page<Task>>('tasks', { name, limit: EACH, order: 'newest', preview: 0 });
    if (items.length > 0) return items.map(findingOf);
  }
  return [];
}

async function tasks(text: string): Promise<readonly Finding[]> {
  if (isRecordId(text)) return [];
  const { items: matches, statistics } = await containing(text);
  if (matches.length === 0 && statistics?.archived_runs !== undefined) return [archiveSearch(text)];
  const rankOf = ({ name = '' }: Task): number =>
    name.toLowerCase().startsWith(text.toLowerCase()) ? name.length : Number.MAX_SAFE_INTEGER;
  const found = matches.toSorted((a, b) => rankOf(a) - rankOf(b)).map(findingOf);
  if (matches.length < EACH) return found;
  const to = { view: 'tasks', filter: { status: 'all', search: text } } as const;
  return [...found, { glyph: 'find', text: `All tasks that contain ${text}`, kind: 'list', to }];
}

function archiveSearch(text: string): Finding {
  const to = { view: 'tasks', filter: { status: 'archived', search: text }, at: null } as const;
  return { glyph: 'find', text: 'Search the archive', kind: 'no task in memory matches', to };
}

/** The newest tasks with this text. One request searches only a part of a large fleet's tasks. */
async function containing(text: string): Promise<Page<Task>> {
  let cursor: string | null = null;
  for (;;) {
    const query = { search: text, limit: EACH, order: 'newest', preview: 0, cursor };
    const page: Page<Task> = await read<Page<Task>>('tasks', query);
    if (page.items.length > 0 || page.next_cursor === null || text !== latest) return page;
    cursor = page.next_cursor;
  }
}
