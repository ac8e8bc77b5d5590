/**
 * An agent written from docs/guides/other-languages.md alone, which shows that the page is sufficient.
 * test/support/agent-flaws.ts injects its flaws.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { randomUUID } from 'node:crypto';
import { connect, JSONCodec } from 'nats';

const { NATS_URL: servers, CONCLAVE_FLEET: fleet = 'default', CONCLAVE_AGENT_ID: id = 'plain' } = process.env;
const json = JSONCodec();
const nc = await connect({ servers, maxReconnectAttempts: -1, inboxPrefix: `_INBOX_agent.${fleet}.${id}` });

const handlers = {
  echo: (payload) => payload,
  slow: ({ ms }, signal) => sleep(ms, null, { signal }),
  fail: ({ message }) => {
    throw new Error(message);
  },
  keep: async (payload, _signal, task) => {
    const { saved, messages } = await stateOf(task);
    const kept = saved.find(({ name }) => name === 'kept');
    const changes = { values: [{ name: 'kept', value: payload }] };
    if (kept === undefined) await report(task, { kind: 'saved', commit: 1, changes });
    const [message] = messages;
    if (message === undefined) task.end = { kind: 'suspended', wake: {} };
    else
      task.end = {
        kind: 'completed',
        result: [kept?.value ?? payload, message.data],
        changes: { read: [message.number] },
      };
  },
  tell: (values, _signal, task) => {
    const pieces = values.map((value, i) => ({ number: i + 1, kind: 'value', value }));
    written.set(`${task.id}/${task.attempt}`, pieces);
    nc.publish(`conclave.${fleet}.output.${task.id}.${id}`, json.encode({ attempt: task.attempt, pieces }));
    task.end = { kind: 'completed', result: null, output: { pieces: pieces.length } };
  },
  half: (_payload, signal, task) => {
    task.progress = { share: 0.5, agoMs: 0 };
    return sleep(600_000, null, { signal });
  },
  flow: async (_payload, _signal, task) => {
    const { saved, messages } = await stateOf(task);
    const [{ number: read, at, type, data }] = messages;
    const echo = saved.find(({ name }) => name === 'echo');
    const message = { number: read, at, type };
    const values = [
      { name: 'first', kind: 'receive', value: data, journal: { after: 0, order: 1, message } },
      { name: 'echo', kind: 'step', value: data, journal: { after: 1, order: 2 } },
      { name: 'second', kind: 'receive', value: { since: at }, journal: { after: 2 } },
    ];
    if (echo !== undefined) return [echo.value, data];
    task.end = { kind: 'suspended', wake: {}, changes: { values, read: [read] } };
  },
};
const profile = {
  handles: Object.keys(handlers),
  slots: 4,
  capabilities: [],
  labels: {},
  priority: 0,
  electable: false,
};
const incarnation = randomUUID();
const running = new Map();
const ended = new Set();
const ballots = new Map();
const written = new Map();
const features = ['durable', 'output', 'journal'];
let isMember = false;
let term = 0;
let intervalMs = 1_000;
let number = 0;

async function ask(operation, message) {
  for (;;) {
    const subject = `conclave.${fleet}.agent.${operation}.${id}`;
    const answer = await nc.request(subject, json.encode(message), { timeout: 2_000 }).catch(() => null);
    const said = answer === null ? { code: 'NO_LEADER' } : json.decode(answer.data);
    if (said.code === 'NOT_A_MEMBER') await join();
    else if (!['HOLDER_SILENT', 'LIMIT_REACHED', 'NO_LEADER', 'TIMEOUT'].includes(said.code)) return said;
    await sleep(250);
  }
}

async function join() {
  const said = await ask('join', { kind: 'join', incarnation, profile });
  if (said.code !== undefined) process.exit(1);
  intervalMs = said.heartbeatIntervalMs;
  isMember = true;
}

function beat() {
  number += 1;
  const attempts = [...running.values()].map(({ task }) => ({
    id: task.id,
    attempt: task.attempt,
    progress: task.progress,
  }));
  const said = { incarnation, number, intervalMs, running: attempts, reportsPending: 0, features };
  nc.publish(`conclave.${fleet}.agent.heartbeat.${id}`, json.encode(said));
  setTimeout(beat, intervalMs);
}

function hear(message) {
  const said = json.decode(message.data);
  if (said.kind === 'probe' && !isMember) return;
  if (said.kind === 'work' && said.to !== incarnation) return;
  const isLate = said.term < term;
  term = Math.max(term, said.term);
  message.respond(json.encode({ incarnation, isLeading: false, term, sequence: 0 }));
  if (said.kind === 'probe' || isLate) return;
  if (said.isUnknown) void join();
  for (const task of said.assign) start(task);
  for (const each of said.abort) running.get(`${each.id}/${each.attempt}`)?.stop.abort();
  for (const proposal of said.vote) vote(proposal);
}

function start(task) {
  const key = `${task.id}/${task.attempt}`;
  if (running.has(key) || ended.has(key)) return;
  const stop = new AbortController();
  running.set(key, { task, stop });
  void run(key, task, stop);
}

async function run(key, task, stop) {
  const outcome = outcomeOf(task, stop.signal);
  const isShort = await Promise.race([outcome, sleep(task.isTimed ? 0 : 250, null)]);
  if (isShort === null && (await report(task, { kind: 'started' })) === 'stale') stop.abort();
  await report(task, await outcome);
  ended.add(key);
  running.delete(key);
}

async function stateOf({ id: task, attempt, durable }) {
  const state = { saved: [], messages: [] };
  for (let page = durable; page !== undefined;) {
    state.saved.push(...page.saved);
    state.messages.push(...page.messages);
    if (page.next === undefined) break;
    ({ page } = await ask('report', { incarnation, fetch: { id: task, attempt, cursor: page.next } }));
  }
  return state;
}

async function outcomeOf(task, signal) {
  try {
    const result = await handlers[task.type](task.payload, signal, task);
    return task.end ?? { kind: 'completed', result };
  } catch (error) {
    if (signal.aborted) return { kind: 'returned' };
    return { kind: 'failed', error: { message: error.message }, isFinal: false };
  }
}

async function report({ id: task, attempt }, what) {
  const said = await ask('report', { incarnation, reports: [{ ...what, id: task, attempt }] });
  if (said.answers?.[0] === 'refused') throw new Error(said.refusals[0].message);
  if (said.answers !== undefined) return said.answers[0];
  return report({ id: task, attempt }, { kind: 'failed', error: { message: said.message }, isFinal: true });
}

/** Its opinion changes each time that it is asked, so only `ballots` keeps a repeated ballot the same. */
let opinions = 0;

function vote({ id: proposal }) {
  if (!ballots.has(proposal)) ballots.set(proposal, opinions++ % 2 === 0 ? 'approve' : 'reject');
  void ask('ballot', { proposal, decision: ballots.get(proposal) });
}

process.on('SIGTERM', async () => {
  await ask('join', { kind: 'drain', incarnation });
  while (running.size > 0) await sleep(20);
  await ask('join', { kind: 'leave', incarnation });
  process.exit(0);
});

nc.subscribe(`_conclave.${fleet}.inbox.${id}`, { callback: (_error, message) => hear(message) });
nc.subscribe(`conclave.${fleet}.agent.orders.*`, {
  callback: (_error, message) => {
    const orders = json.decode(message.data);
    if (orders.term >= term) intervalMs = orders.heartbeatIntervalMs;
  },
});
nc.subscribe(`conclave.${fleet}.backlog.${id}`, {
  callback: (_error, message) => {
    const { id: task, attempt, after } = json.decode(message.data);
    const pieces = written.get(`${task}/${attempt}`) ?? [];
    message.respond(json.encode({ count: pieces.length, pieces: pieces.slice(after) }));
  },
});
await join();
beat();
