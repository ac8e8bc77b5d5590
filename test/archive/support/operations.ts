/**
 * Every operation of every surface. `rows` applies those that take the id or name of a task, or an idempotency key, to a record that can be
 * archived. `others` names the rest. A row's name is its operation, and may go on after a space.
 *
 * A row gets the surface's client and its records: the `id` and `name` of a purchase, and a `key` of its own. A read also gets an
 * `instance`. The answer must contain `shows`, so that two equal failures do not pass.
 */
import { tally } from '../../support/tally-machine.ts';
import { confirm, piecesOf, till } from './records.ts';

/** It must write nothing. */
const read = (shows, apply) => ({ kind: 'read', shows, apply });
/** It leaves its run as it is, so it can be repeated. */
const write = (shows, apply) => ({ kind: 'write', shows, apply });
/** Its first use stores the key, and the answers to two repeats are compared. */
const keyed = (shows, apply) => ({ kind: 'keyed', shows, apply });
/** It is applied to two equal runs. */
const deletion = (shows, apply) => ({ kind: 'deletion', shows, apply });

const words = (text) => text.trim().split(/\s+/);
const type = 'purchase';
const ENDED = 'completed';
/** Stands for any id of a task or proposal. */
const ID = /[0-9A-Z]{26}/;
const message = JSON.stringify(confirm);
const idsOf = (handles) => handles.map(({ id }) => id);
const again = (name) => ({ type, name, once: true, keepOutput: true });

const wire = {
  rows: {
    task: read('delivered', (ask, { id }) => ask('task', { id, latest: true })),
    tasks: read('delivered', (ask, { name }) => ask('tasks', { type, name })),
    explain: read(ENDED, (ask, { id }) => ask('explain', { id })),
    outcomes: read('delivered', (ask, { id }) => ask('outcomes', { ids: [id, 'nothing'] })),
    'outcomes as a long poll': read('delivered', (ask, { id }) =>
      ask('outcomes', { ids: [id], waitMs: 30_000 }),
    ),
    workflow: read('isWorkflow', (ask, { name }) => ask('workflow', { type, name, details: true })),
    instancePoll: read('closed', (ask, { instance }) =>
      ask('workflow', { type: 'tally', name: instance.name, waitMs: 30_000 }),
    ),
    'instancePoll for a message': read('"read"', (ask, { instance }) =>
      ask('workflow', { id: instance.id, message: 1, waitMs: 30_000 }),
    ),
    instanceHistory: read('add', (ask, { instance }) => ask('workflow', { id: instance.id, history: true })),
    storedOutput: read('charging', (ask, { id }) =>
      ask('workflow', { id, outputAfter: { attempt: 1, number: 0 } }),
    ),
    replayInput: read('ALREADY_ENDED', (ask, { id }) => ask('workflow', { id, replayOn: [1] })),
    send: write(ENDED, (ask, { id }) => ask('send', { id, message: confirm })),
  },
  // `addresses.test.ts` covers every operation of the leader, without a list.
  others: [],
};

/** The methods that the handles of an id and of a name share. */
const ofHandle = (prefix, handleOf) => ({
  [`${prefix}.status`]: read(ENDED, (fleet, run) => handleOf(fleet, run).status()),
  [`${prefix}.assigned`]: read('ada', (fleet, run) => handleOf(fleet, run).assigned()),
  [`${prefix}.outcome`]: read('delivered', (fleet, run) => handleOf(fleet, run).outcome()),
  [`${prefix}.result`]: read('delivered', (fleet, run) => handleOf(fleet, run).result()),
  [`${prefix}.output`]: read('charging', (fleet, run) => piecesOf(handleOf(fleet, run).output())),
  [`${prefix}.cancel`]: write('ALREADY_ENDED', (fleet, run) => handleOf(fleet, run).cancel()),
  [`${prefix}.send`]: write(/ALREADY_ENDED|NOT_FOUND/, (fleet, run) => handleOf(fleet, run).send(confirm)),
});

const sdk = {
  rows: {
    ...ofHandle('handle', (fleet, { id }) => fleet.handle(id)),
    ...ofHandle('named', (fleet, { name }) => fleet.named(type, name)),
    'handle.output with descendants': read('labelling', async (fleet, { id }) =>
      (await piecesOf(fleet.handle(id).output({ descendants: true }))).map(({ text }) => text).sort(),
    ),
    'named.current': read(ID, async (fleet, { name }) => (await fleet.named(type, name).current()).id),
    'named.workflow': read('receipt', (fleet, { name }) => fleet.named(type, name).workflow()),
    'named.request': write('ALREADY_ENDED', (fleet, { name }) =>
      fleet.named(type, name).request(confirm, { orStart: null, once: true }),
    ),
    'named.cancelReminder': write('false', (fleet, { name }) =>
      fleet.named(type, name).cancelReminder('due'),
    ),
    'named.snapshot': read('closed', (fleet, { instance }) => fleet.named(tally, instance.name).snapshot()),
    'named.history': read('add', (fleet, { instance }) => fleet.named(tally, instance.name).history()),
    'named.waitFor': read(/^null$/, (fleet, { instance }) =>
      fleet.named(tally, instance.name).waitFor('closed'),
    ),
    'named.subscribe': read(
      'closed',
      (fleet, { instance }) =>
        new Promise((next, error) => fleet.named(tally, instance.name).subscribe({ next, error })),
    ),
    task: read('delivered', (fleet, { id }) => fleet.task(id)),
    tasks: read('delivered', (fleet, { name }) => fleet.tasks({ name })),
    sendMany: write('"count":0', (fleet, { name }) => fleet.sendMany({ type, name }, confirm)),
    countTasks: read('"total":1', (fleet, { name }) => fleet.countTasks({ name })),
    explain: read(ENDED, (fleet, { id }) => fleet.explain(id)),
    workflow: read('parcel', (fleet, { id }) => fleet.workflow(id)),
    'workflow for one value': read('receipt', (fleet, { id }) => fleet.workflow(id, { value: 'charge' })),
    reminders: read('total', (fleet, { id }) => fleet.reminders(id)),
    tries: read('charging', (fleet, { id }) => fleet.tries(id)),
    submit: write(ID, async (fleet, { name }) => (await fleet.submit(again(name))).id),
    'submit with a key': keyed(
      ID,
      async (fleet, { key }) => (await fleet.submit({ type: 'parcel', idempotencyKey: key })).id,
    ),
    submitMany: write(ID, async (fleet, { name }) => idsOf(await fleet.submitMany([again(name)]))),
    submitToEach: keyed(ID, async (fleet, { key }) =>
      idsOf(await fleet.submitToEach({ type: 'parcel', idempotencyKey: key })),
    ),
    send: write(ENDED, (fleet, { id }) => fleet.send(id, confirm)),
    request: write('confirmed', (fleet, { id, name }) =>
      fleet.request(id, confirm, { idempotencyKey: `${name}-confirm` }),
    ),
    actor: keyed('ring 1', (fleet, { key }) =>
      fleet.actor(till, key).call('ring', undefined, { idempotencyKey: key }),
    ),
    cancelReminder: write('false', (fleet, { id }) => fleet.cancelReminder(id, 'due')),
    cancel: write('ALREADY_ENDED', (fleet, { id }) => fleet.cancel(id)),
    cancelMany: write('count', (fleet, { id }) => fleet.cancelMany({ ids: [id] })),
    retry: write(ENDED, (fleet, { id }) => fleet.retry(id)),
    planRetry: write(ENDED, (fleet, { id }) => fleet.planRetry(id)),
    retryMany: write('count', (fleet, { id }) => fleet.retryMany({ ids: [id] })),
    lowerVersion: write(/count|completed/, (fleet, { id }) => fleet.lowerVersion(type, 1, { task: id })),
    delete: deletion('NOT_FOUND', async (fleet, { id }) => [
      await fleet.delete(id),
      await fleet.task(id).catch(({ code }) => code),
    ]),
    deleteMany: deletion('"count":1', (fleet, { id }) => fleet.deleteMany({ ids: [id] })),
    'deleteMany by name': deletion('"count":1', (fleet, { name }) => fleet.deleteMany({ type, name })),
    'deleteMany as a dry run': read('"count":1', (fleet, { id }) =>
      fleet.deleteMany({ ids: [id] }, { dryRun: true }),
    ),
  },
  others: words(`
    handle named constructor toString close onEvent failures types type storage schedule schedules runSchedule statecharts check propose
    openProposal decision proposal proposals vote agent agents drain retire pause resume remove limit limits status election elect metrics
    seekSource removeSource settings resetSetting migrate`),
};

const python = {
  rows: {
    'Run.result': read('delivered', (run, { id }) => run(`await fleet.run("${id}").result()`)),
    'Run.info': read('delivered', (run, { id }) => run(`await fleet.run("${id}").info()`)),
    'Run.output': read('charging', (run, { id }) =>
      run(`[each async for each in fleet.run("${id}").output()]`),
    ),
    'Run.cancel': write('ALREADY_ENDED', (run, { id }) => run(`await fleet.run("${id}").cancel()`)),
    'Run.retry': write(ENDED, (run, { id }) => run(`await fleet.run("${id}").retry()`)),
    'Fleet.tasks': read(ENDED, (run, { name }) => run(`await fleet.tasks(name="${name}")`)),
    'Fleet.count_tasks': read(/total\W+1/, (run, { name }) => run(`await fleet.count_tasks(name="${name}")`)),
    'Fleet.send_many': write(/count\W+0/, (run, { name }) =>
      run(`await fleet.send_many("${type}", ${message}, name="${name}")`),
    ),
    'Recipient.saved': read('receipt', (run, { name }) =>
      run(`await fleet.named("${type}", "${name}").saved("charge")`),
    ),
    'Recipient.send': write(ENDED, (run, { id }) => run(`await fleet.run("${id}").send(${message})`)),
    'Recipient.request': write('confirmed', (run, { id, name }) =>
      run(`await fleet.run("${id}").request(${message}, idempotency_key="${name}-confirm")`),
    ),
    'Fleet.find': read(ID, (run, { name }) => run(`(await fleet.find("${type}", "${name}")).id`)),
    'Fleet.submit': write(ID, (run, { name }) =>
      run(`(await fleet.submit("${type}", name="${name}", once=True)).id`),
    ),
    'Actor.call': keyed('ring 1', (run, { key }) =>
      run(`await fleet.actor("till", "${key}").call("ring", idempotency_key="${key}")`),
    ),
    'Actor.send': keyed('"calls":1', (run, { key }) =>
      run(
        `[await (till := fleet.actor("till", "${key}")).send("ring", idempotency_key="${key}"), await till.call("look")]`,
      ),
    ),
    'Actor.state': read('null', (run, { instance }) =>
      run(`await fleet.actor("tally", "${instance.name}").state()`),
    ),
  },
  others: words(
    'run named actor schedule unschedule schedules run_schedule propose open_proposal decision close',
  ).map((name) => `Fleet.${name}`),
};

const command = {
  rows: {
    task: read('receipt', (run, { id }) => run(`task ${id}`)),
    'task by name': read('receipt', (run, { name }) => run(`task ${name}`)),
    'task by a name that two types have': read('several types', (run) => run('task twin')),
    tasks: read('delivered', (run, { name }) => run(`tasks --name ${name}`)),
    output: read('charging', (run, { name }) => run(`output ${name}`)),
    explain: read(ENDED, (run, { id }) => run(`explain ${id}`)),
    tries: read('charging', (run, { id }) => run(`tries ${id}`)),
    snapshot: read('closed', (run, { instance }) => run(`snapshot ${instance.name} --follow`)),
    history: read('add', (run, { instance }) => run(`history --task ${instance.id}`)),
    state: read(/null|actor/, (run, { instance }) => run(`state tally ${instance.name}`)),
    submit: write('delivered', (run, { name }) => run(`submit ${type} --name ${name} --once --wait`)),
    cancel: write('ALREADY_ENDED', (run, { name }) => run(`cancel ${name}`)),
    retry: write(ENDED, (run, { id }) => run(`retry ${id}`)),
    send: write(ENDED, (run, { id }) => run(`send ${id} --message ${message}`)),
    request: write('confirmed', (run, { id, name }) =>
      run(`request ${id} --message ${message} --key ${name}-confirm`),
    ),
    call: keyed('ring 1', (run, { key }) => run(`call till ${key} ring --key ${key}`)),
    'cancel-reminder': write('false', (run, { id }) => run(`cancel-reminder ${id} --reminder due`)),
    'send-many': write(/"count": ?0|for 0 tasks/, (run, { name }) =>
      run(`send-many --type ${type} --name ${name} --message ${message} --key ${name}-many --yes`),
    ),
    'lower-version': write(/count|completed/, (run, { name }) =>
      run(`lower-version ${type} 1 --task ${name}`),
    ),
    delete: deletion('"exitCode":0', (run, { name }) => run(`delete ${name}`)),
  },
  // `replay` is a view of the past.
  others: words(`
    replay up open agent serve mcp token failures types type storage schedule unschedule schedules run-schedule statecharts propose vote
    proposals proposal status watch agents limit limits settings elect pause drain retire resume remove check accept-loss events fleets backup
    restore doctor try-agent verify decode schema graph init config completion source migrate encryption`),
};

const byName = (name, of = type) => `task_type=${of}&name=${name}`;
/** Reads with a task token that has these grants. */
const asPage = async (call, grants, path) =>
  call(path, { token: (await call('task-tokens', { json: grants })).body.token });

const http = {
  rows: {
    getTask: read('delivered', (call, { id }) => call(`tasks/${id}`)),
    listTasks: read('delivered', (call, { name }) => call(`tasks?name=${name}`)),
    explainTask: read(ENDED, (call, { id }) => call(`tasks/${id}/explanation`)),
    getWorkflow: read('is_workflow', (call, { id }) => call(`tasks/${id}/workflow?details=true`)),
    getTaskTries: read('charging', (call, { id }) => call(`tasks/${id}/tries`)),
    getTaskOutput: read('charging', (call, { id }) => call(`tasks/${id}/output?chain=true`)),
    'getTaskOutput with descendants': read('labelling', async (call, { id }) =>
      (await call(`tasks/${id}/output?descendants=true`)).body.map(({ text }) => text).sort(),
    ),
    getTaskOutputByName: read('charging', (call, { name }) => call(`tasks/output?${byName(name)}`)),
    getChatTurns: read('turns', (call, { id }) => call(`tasks/${id}/turns`)),
    getChatTurnsByName: read(ID, (call, { name }) => call(`tasks/turns?${byName(name)}`)),
    getSnapshots: read('closed', (call, { instance }) => call(`tasks/${instance.id}/snapshots`)),
    getSnapshotsByName: read('closed', (call, { instance }) =>
      call(`tasks/snapshots?${byName(instance.name, 'tally')}`),
    ),
    getInstanceHistory: read('add', (call, { instance }) => call(`tasks/${instance.id}/history`)),
    getActorState: read(/null|actor/, (call, { instance }) => call(`tasks/${instance.id}/state`)),
    getActorStateByName: read(/null|actor/, (call, { instance }) =>
      call(`tasks/state?${byName(instance.name, 'tally')}`),
    ),
    getActorEvents: read('listeners', (call, { id }) => call(`tasks/${id}/events`)),
    getMachine: read(ENDED, async (call, { id }) => (await call(`machines/task/${id}`)).body.state),
    mintTaskToken: read('delivered', (call, { id }) => asPage(call, { task_id: id }, `tasks/${id}`)),
    'mintTaskToken for a name': read('delivered', (call, { id, name }) =>
      asPage(call, { task_type: type, name }, `tasks/${id}`),
    ),
    'mintTaskToken for another name': read('FORBIDDEN', (call, { id }) =>
      asPage(call, { task_type: type, name: 'twin' }, `tasks/${id}`),
    ),
    createTask: write('delivered', (call, { name }) =>
      call('tasks', { json: { task_type: type, name, once: true } }),
    ),
    'createTask with a key': keyed(ENDED, (call, { key }) =>
      call('tasks', { key, json: { task_type: 'parcel' } }),
    ),
    propose: keyed(ID, (call, { key }) =>
      call('consensus/propose?wait=true', { key, json: { proposal_type: 'plan' } }),
    ),
    cancelTask: write('ALREADY_ENDED', (call, { id }) => call(`tasks/${id}`, { method: 'DELETE' })),
    retryTask: write(ENDED, (call, { id }) => call(`tasks/${id}/retry`, { json: {} })),
    cancelTasks: write('count', (call, { id }) => call('tasks/cancel', { json: { ids: [id] } })),
    retryTasks: write('count', (call, { id }) => call('tasks/retry', { json: { ids: [id] } })),
    deleteTask: deletion('200', (call, { id }) => call(`tasks/${id}/delete`, { method: 'POST' })),
    deleteTasks: deletion('"count":1', (call, { id }) => call('tasks/delete', { json: { ids: [id] } })),
    sendToTasks: write('"count":0', (call, { name }) =>
      call('tasks/send-many', { json: { task_type: type, name, message: confirm } }),
    ),
    sendMessage: write(ENDED, (call, { id }) => call(`tasks/${id}/messages`, { json: { message: confirm } })),
    sendMessageByName: write('ALREADY_ENDED', (call, { name }) =>
      call('tasks/messages', { json: { task_type: type, name, message: confirm, or_start: {}, once: true } }),
    ),
    requestSnapshot: write(ENDED, (call, { id }) =>
      call(`tasks/${id}/requests`, { json: { message: confirm } }),
    ),
    requestSnapshotByName: keyed('closed', (call, { key }) =>
      call('tasks/requests', {
        key,
        json: {
          task_type: 'tally',
          name: key,
          message: { type: 'close' },
          or_start: { payload: { mark: 1 } },
        },
      }),
    ),
    callActor: write(ENDED, (call, { id }) => call(`tasks/${id}/calls`, { json: { method: 'ring' } })),
    callActorByName: keyed('ring 1', (call, { key }) =>
      call('tasks/calls', { key, json: { task_type: 'till', name: key, method: 'ring' } }),
    ),
    cancelReminder: write('false', (call, { id }) =>
      call(`tasks/${id}/cancel-reminder`, { json: { reminder: 'due' } }),
    ),
    cancelReminderByName: write('false', (call, { name }) =>
      call('tasks/cancel-reminder', { json: { task_type: type, name, reminder: 'due' } }),
    ),
    lowerVersion: write(/count|completed/, (call, { id }) =>
      call('tasks/lower-version', { json: { task_type: type, version: 1, task_id: id } }),
    ),
  },
  others: words(`
    followEvents followRecent followOverview listStatecharts getStatechart listSettings resetSetting listLimits setLimit removeLimit getElection triggerElection
    getHistory listEntries searchHistory whoAmI logIn logOut listProposals getProposal castBallot listSchedules getSchedule
    setSchedule removeSchedule runSchedule getType removeType getStorage getDrainForecast isAlive isReady getMetrics getStatus getOverview listFailures listTypes
    getProposalPayload listAgents getAgent pauseWork resumeWork drainAgent retireAgent resumeAgent removeAgent`),
};

const mcp = {
  rows: {
    explain_task: read('charge', (call, { id }) => call('explain_task', { id })),
    find_tasks: read(ENDED, (call, { name }) => call('find_tasks', { name })),
    wait_for_task: read('delivered', (call, { id }) => call('wait_for_task', { id })),
    read_value: read('receipt', (call, { id }) => call('read_value', { of: 'step', id, field: 'charge' })),
    read_output: read('charging', (call, { id }) => call('read_output', { id })),
    read_state: read(/null|actor/, (call, { instance }) =>
      call('read_state', { type: 'tally', name: instance.name }),
    ),
    submit_task: keyed(ID, (call, { key }) => call('submit_task', { key, type: 'parcel' })),
    propose: keyed(ID, (call, { key }) => call('propose', { key, type: 'plan' })),
    call_actor: keyed('ring 1', (call, { key }) =>
      call('call_actor', { key, type: 'till', name: key, method: 'ring' }),
    ),
    send_message: write(ENDED, (call, { id, key }) => call('send_message', { key, id, message: confirm })),
    send_request: write(ENDED, (call, { id, key }) => call('send_request', { key, id, message: confirm })),
    cancel_reminder: write('false', (call, { id }) => call('cancel_reminder', { id, reminder: 'due' })),
    cancel_task: write(ENDED, (call, { id }) => call('cancel_task', { id })),
  },
  others: words('fleet_status list_agents list_failures list_proposals list_types vote send_many'),
};

export const surfaces = { wire, sdk, python, command, http, mcp };

/** Those of a surface's operations that the table lacks. */
export function unlisted(surface, names) {
  const { rows, others } = surfaces[surface];
  const listed = new Set([...Object.keys(rows).map((name) => name.split(' ')[0]), ...others]);
  return names.filter((name) => !listed.has(name));
}
