/**
 * Reads a fleet as it was read when `expected.json` of the store of 0.4.0 was written. The records that waits, machines and the AI SDK's
 * loop keep for themselves are private, and are left out: they are judged by what the work does next.
 */
import { hashOf, PARTS } from './store-0-4-values.mjs';

/** A longer text or value is recorded by its hash. */
const LENGTH_MAX = 1_000;
const userFields = new Set(['payload', 'result', 'data', 'value', 'context']);

export function pick(from, names) {
  return Object.fromEntries(names.split(' ').map((name) => [name, from[name]]));
}

export async function byId(ids, read) {
  return Object.fromEntries(await Promise.all(ids.map(async (id) => [id, await read(id)])));
}

/** The same for a long value, whether it is shown whole or as a preview. */
function valueOrHash(value, preview) {
  return preview?.hash ?? (JSON.stringify(value ?? null).length > LENGTH_MAX ? hashOf(value) : value);
}

/**
 * `now` in the form of `expected.json`, for comparison with `was`. A later release may show more fields, so those that `was` lacks are
 * removed, except from the values of users.
 */
export function comparable(now, was) {
  const short = (_, each) => (typeof each === 'string' && each.length > LENGTH_MAX ? hashOf(each) : each);
  return withFieldsOf(was, JSON.parse(JSON.stringify(now, short)));
}

function withFieldsOf(was, now) {
  if (typeof was !== 'object' || was === null || typeof now !== 'object' || now === null) return now;
  if (Array.isArray(now)) return now.map((each, i) => withFieldsOf(was[i], each));
  return Object.fromEntries(
    Object.keys(was).map((name) => [
      name,
      userFields.has(name) ? now[name] : withFieldsOf(was[name], now[name]),
    ]),
  );
}

/** What memory holds of each task, warm or cold, in the result of `replayLedger`. */
export function replayedOf(state, { taskIds, proposalIds }) {
  const byKey = (keys, read) => Object.fromEntries(keys.map((key) => [key, read(key)]));
  return {
    status: { ...state.status, format: state.status.format.current },
    tasks: byKey(taskIds, (id) => state.task(id)),
    proposals: byKey(proposalIds, (id) => state.proposal(id)),
    statecharts: byKey(
      state.statecharts().map(({ type }) => type),
      (type) => state.statecharts({ type })[0],
    ),
  };
}

/** The pieces that a reader of output still shows at the end, when it has dropped what each `restart` takes back. */
export async function screenOf(handle, options) {
  let screen = [];
  for await (const piece of handle.output({ follow: false, ...options })) {
    const stays = ({ task, attempt, number }) =>
      task !== piece.task || attempt < piece.attempt || (attempt === piece.attempt && number <= piece.kept);
    screen = piece.kind === 'restart' ? screen.filter(stays) : [...screen, piece];
  }
  return screen;
}

async function workflowOf(fleet, id) {
  const { saved, messages, children } = await fleet.workflow(id);
  const isChat = (await fleet.task(id, { previews: true })).type === 'chat';
  const stepOf = async (step) => ({
    ...pick(step, 'name kind at startedAt endedAt tries'),
    value: step.preview ? (await fleet.workflow(id, { value: step.name })).saved[0].value : step.value,
  });
  const steps = await Promise.all(
    saved.filter(({ kind }) => !isChat && (kind === 'step' || kind === null)).map(stepOf),
  );
  return {
    steps: steps.length < PARTS ? steps : hashOf(steps),
    waits: saved.filter(({ kind }) => ['sleep', 'call', 'ask', 'receive'].includes(kind)),
    messages: messages
      .filter(({ kind }) => kind === 'sent')
      .map((message) => ({ ...message, value: valueOrHash(message.value, message.preview) })),
    children,
  };
}

export async function historyOf(instance) {
  const history = await instance.history({ order: 'oldest', limit: 500 });
  const entries = history.entries.map((entry) => ({
    ...entry,
    data: valueOrHash(entry.data, entry.preview),
  }));
  return { ...history, entries };
}

async function instanceOf(fleet, machine, name) {
  const instance = fleet.named(machine, name);
  const snapshot = await instance.snapshot();
  // A reference to an actor, and a value that JSON lacks, are judged by what the machine does with them.
  const isJson = !['tree', 'rich'].includes(machine.type);
  return {
    ...pick(snapshot, 'id value version output'),
    context: isJson ? snapshot.context : pick(snapshot.context, 'trail heard date values'),
    timers: snapshot.timers.map(({ at }) => at),
    history: await historyOf(instance),
  };
}

/** What a leader shows, with everything that it has to fetch from the value stream. */
export async function shownBy(fleet, machines, { ids, taskIds, workflowIds, instances, shown }) {
  const outputOptions = { talked: { descendants: true }, chain: { chain: true }, chat: { chain: true } };
  const outputOf = async (role) =>
    (await screenOf(fleet.handle(ids[role]), outputOptions[role])).sort((a, b) =>
      (a.task ?? '').localeCompare(b.task ?? ''),
    );
  const listed = async (filter) => (await fleet.tasks({ ...filter, preview: 0 })).tasks.map(({ id }) => id);
  return {
    tasks: await byId(taskIds, (id) => fleet.task(id)),
    workflows: await byId(workflowIds, (id) => workflowOf(fleet, id)),
    instances: await byId(Object.keys(instances), (name) =>
      instanceOf(fleet, machines[instances[name]], name),
    ),
    outputs: await byId(Object.keys(shown.outputs), outputOf),
    lists: {
      byName: await listed({ type: 'counter', sort: 'name' }),
      byState: await listed({ type: 'counter', state: 'counting', sort: 'entered' }),
      inNames: await listed({ search: 'SUMMON' }),
      inPayloads: await listed({ type: 'waiter', search: 'needle' }),
    },
    schedule: (await fleet.schedules({ name: 'nightly.backup' }))[0],
  };
}
