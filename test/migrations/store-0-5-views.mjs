/** Reads a fleet as it was read when `expected.json` of the store of 0.5.0 was written. The private records of waits and actors are left out. */
import { hashOf } from './store-0-4-values.mjs';
import { byId, pick, screenOf } from './store-0-4-views.mjs';
import { GROUP } from './store-0-5-values.mjs';

/** What memory holds of each task, warm or cold, in the result of `replayLedger`. */
export function replayedOf(state, { taskIds }) {
  return {
    status: { ...state.status, format: state.status.format.current },
    tasks: Object.fromEntries(taskIds.map((id) => [id, state.task(id)])),
  };
}

/** The values that a reader of output still shows at the end. */
export async function writtenBy(handle, options) {
  return (await screenOf(handle, options)).filter(({ kind }) => kind === 'value').map(({ value }) => value);
}

/** Each try of the step `flaky`, with its error and the handler's own log lines. */
export async function triesOf(fleet, id) {
  const { tries } = await fleet.tries(id, { step: 'flaky' });
  return tries.map(({ number, error, log }) => [number, error, log.filter((line) => /^try \d/.test(line))]);
}

/** The runs that were compressed in place: a hash of all, and a sample. */
async function smallRunsOf(fleet) {
  const rows = [];
  let cursor;
  while (cursor !== null) {
    const page = await fleet.tasks({ type: 'small', limit: 500, cursor });
    rows.push(
      ...page.tasks.map((task) => pick(task, 'id name status payload result tags submittedAt endedAt')),
    );
    cursor = page.next;
  }
  return { count: rows.length, hash: hashOf(rows), some: rows.filter((_, i) => i % 275 === 0) };
}

async function actorOf(fleet, type, name) {
  const actor = fleet.actor(type, name);
  const { entries, total } = await actor.history({ order: 'oldest', limit: 500 });
  const calls = entries.map((each) => ({ ...each, isRejected: each.error !== undefined }));
  // A state that JSON lacks is judged by what the actor does with it.
  return { value: type.type === 'rich' ? null : await actor.state(), total, calls };
}

/** What a leader shows, with everything that it has to fetch from the value stream. */
export async function shownBy(fleet, types, { ids, taskIds, actorTypes, shown }) {
  const listed = async (filter) => (await fleet.tasks({ ...filter, preview: 0 })).tasks.map(({ id }) => id);
  const stepsOf = async (id) =>
    (await fleet.workflow(id)).saved.filter(({ kind, name }) => kind === 'step' && !name.includes('('));
  return {
    tasks: await byId(taskIds, (id) => fleet.task(id)),
    actors: await byId(Object.keys(actorTypes), (name) => actorOf(fleet, types[actorTypes[name]], name)),
    steps: await byId(Object.keys(shown.steps), stepsOf),
    small: await smallRunsOf(fleet),
    tries: await triesOf(fleet, ids.trier),
    brokenCleanup: (await fleet.task(ids.brokenLeaf)).attempts.at(-1).error?.message,
    till: await fleet.named(types.till, 'till').snapshot(),
    outputs: {
      talker: await writtenBy(fleet.actor(types.account, 'talker')),
      chat: await writtenBy(fleet.handle(ids.chat), { chain: true }),
    },
    lists: await byId(Object.keys(shown.lists), (tag) => listed({ tag, limit: 20 })),
    ofGroup: await listed({ group: GROUP }),
    atStep: await listed({ type: 'waiter', step: 'go' }),
  };
}
