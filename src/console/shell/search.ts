/** Searches times, entries, agents and tasks. Each kind is queried separately, so one failure does not hide the other results. */
import { parseLocalTime, zoneText } from '../../lib/parse/local-time.ts';
import { read } from '../api/request.ts';
import type { Agent, Page, Task } from '../api/shapes.ts';
import type { Glyph } from '../parts/icon.tsx';
import { clock, count, zone } from '../parts/wording.ts';
import { history } from '../state/history.ts';
import { ledgerNow } from '../state/live.ts';
import type { Route } from '../state/route.ts';
import { overview } from '../state/shown.ts';

export interface Finding {
  readonly glyph: Glyph;
  readonly text: string;
  readonly kind: string;
  readonly to: Partial<Route>;
}

const EACH = 6;
/** The text of the latest search. Earlier ones stop. */
let latest = '';

export async function search(text: string): Promise<readonly Finding[]> {
  latest = text;
  if (text === '') return [];
  const found = await Promise.allSettled([times(text), entries(text), agents(text), tasks(text)]);
  return found.flatMap((each) => (each.status === 'fulfilled' ? each.value : []));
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
  const then = await read<Pick<Page<unknown>, 'as_of'>>('election', query).catch(() => null);
  if (then === null) return [events];
  return [
    events,
    { glyph: 'past', text: `The fleet at ${when}`, kind, to: { view: 'overview', at: then.as_of.sequence } },
  ];
}

function entries(text: string): Promise<readonly Finding[]> {
  const sequence = Number(text.replaceAll(',', ''));
  const newest = overview.value?.status.sequence ?? 0;
  if (!Number.isSafeInteger(sequence) || sequence < 1 || sequence > newest) return Promise.resolve([]);
  const finding = { glyph: 'past', text: count(sequence), kind: 'ledger entry' } as const;
  return Promise.resolve([{ ...finding, to: { at: sequence } }]);
}

async function agents(text: string): Promise<readonly Finding[]> {
  const known = (overview.value?.members ?? []).map(({ id }) => id);
  const names = known.filter((id) => id.toLowerCase().includes(text.toLowerCase())).slice(0, EACH);
  if (known.length === 0) names.push((await read<Agent>(`agents/${encodeURIComponent(text)}`)).agent_id);
  return names.map((id) => ({ glyph: 'alive', text: id, kind: 'agent', to: { view: 'agents', id } }));
}

async function tasks(text: string): Promise<readonly Finding[]> {
  const byId = /^[0-9A-Z]{26}$/i.test(text)
    ? [await read<Task>(`tasks/${text.toUpperCase()}?previews=true`)]
    : await containing(text);
  const found = byId.map(({ task_id: id, task_type: type, target, status }): Finding => ({
    glyph: 'pending',
    text: `${type} ${target ?? id}`,
    kind: status.replace('_', ' '),
    to: { view: 'tasks', id },
  }));
  if (found.length < EACH) return found;
  const to = { view: 'tasks', filter: { status: 'all', search: text } } as const;
  return [...found, { glyph: 'find', text: `All tasks that contain ${text}`, kind: 'list', to }];
}

/** The newest tasks with this text. One request searches only a part of a large fleet's tasks. */
async function containing(text: string): Promise<readonly Task[]> {
  let cursor: string | null = null;
  for (;;) {
    const query = { search: text, limit: EACH, order: 'newest', preview: 0, cursor };
    const page: Page<Task> = await read<Page<Task>>('tasks', query);
    if (page.items.length > 0 || page.next_cursor === null || text !== latest) return page.items;
    cursor = page.next_cursor;
  }
}
