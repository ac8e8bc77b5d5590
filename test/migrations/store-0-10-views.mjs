/** Reads what `expected.json` in the store of 0.10.0 has under `shown`. */
import { hash } from 'node:crypto';
import pLimit from 'p-limit';
import { by } from './store-0-9-views.mjs';

/** Like `Promise.all` of a `map`, twenty at a time. */
export const mapSome = (list, act) => pLimit(20).map(list, (each) => act(each));

async function idsListedBy(fleet, filter, cursor) {
  const { tasks, next } = await fleet.tasks({ ...filter, limit: 500, preview: 0, ...(cursor && { cursor }) });
  return [...tasks.map(({ id }) => id), ...(next ? await idsListedBy(fleet, filter, next) : [])];
}

async function taskShownBy(fleet, id) {
  const [task, { saved }] = await Promise.all([fleet.task(id), fleet.workflow(id)]);
  const steps = saved.filter(({ kind, endedAt }) => kind === 'step' && endedAt !== undefined);
  const reminders = task.type === 'account' ? (await fleet.reminders(id)).first : [];
  return { ...task, steps: by('name', steps), reminders: by('name', reminders) };
}

async function instanceShownBy(handle, method) {
  return { state: await handle[method](), history: (await handle.history({ order: 'oldest' })).entries };
}

/** The result has more fields than the record, which leaves out what changes with time. A long text is replaced by its hash. */
export async function shownBy(fleet, types, recorded) {
  const readers = {
    tasks: (id) => taskShownBy(fleet, id),
    actors: (name) => instanceShownBy(fleet.actor(types.account, name), 'state'),
    machines: (name) => instanceShownBy(fleet.named(types.device, name), 'snapshot'),
    lists: async (filter) =>
      Object.fromEntries((await idsListedBy(fleet, JSON.parse(filter))).map((id) => [id, true])),
    proposals: (id) => fleet.proposal(id),
    types: async (type) => (await fleet.types({ type })).types[0],
  };
  const [{ sources, pauses }, { settings }] = [await fleet.status(), await fleet.settings()];
  const shown = { settings: by('name', settings), sources: by('name', sources), pauses: by('name', pauses) };
  for (const [part, read] of Object.entries(readers))
    shown[part] = Object.fromEntries(
      await mapSome(Object.keys(recorded[part]), async (key) => [key, await read(key)]),
    );
  const shorten = (_, value) =>
    typeof value === 'string' && value.length > 200 ? hash('sha256', value) : value;
  return JSON.parse(JSON.stringify(shown, shorten));
}
