/** For each rule of `conclave try-agent`, an edit that makes `plain-agent.mjs` break it, and the expected report. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

interface Flaw {
  readonly find: string;
  readonly instead: string;
  readonly told: string;
}

export const agentFlaws: Readonly<Record<string, Flaw>> = {
  K1: {
    find: 'nc.subscribe(`_conclave.',
    instead: 'await join();\nnc.subscribe(`_conclave.',
    told: 'it had not subscribed to its inbox when its join arrived',
  },
  K2: {
    find: 'json.encode(message)',
    instead: 'json.encode({ ...message, incarnation: randomUUID() })',
    told: 'it joined as ',
  },
  K3: {
    find: 'await join();\nbeat();',
    instead: 'await join();\nsetTimeout(beat, 2_000);',
    told: ' ms after the join; the interval is 1000 ms',
  },
  K4: {
    find: 'intervalMs = orders.heartbeatIntervalMs',
    instead: 'void orders',
    told: 'the heartbeat interval was set to 250 ms, but it reports intervalMs 1000',
  },
  K5: { find: 'number += 1', instead: 'number = 1', told: 'heartbeat 1 came after heartbeat 1' },
  K6: {
    find: 'slow: ({ ms }, signal) => sleep(ms, null, { signal }),',
    instead:
      'slow: ({ ms }) => { Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms); return null; },',
    told: 'it did not reply before it ran `slow`',
  },
  K7: {
    find: 'echo: (payload) => payload,',
    instead: "echo: (payload) => JSON.parse(JSON.stringify(payload).replaceAll('ż', '?')),",
    told: 'it was given {"text":"zażółć',
  },
  K8: { find: 'if (running.has(key) || ended.has(key)) return;', instead: '', told: 'it ran slow_1 again' },
  K9: {
    find: "if (said.kind === 'work' && said.to !== incarnation) return;",
    instead: '',
    told: 'it answered work for the incarnation "another"',
  },
  K10: {
    find: "if (said.kind === 'probe' || isLate)",
    instead: "if (said.kind === 'probe')",
    told: 'it ran echo_1',
  },
  K11: {
    find: 'const outcome = outcomeOf(task, stop.signal);',
    instead:
      'while (running.values().next().value.task !== task) await sleep(5);\n  const outcome = outcomeOf(task, stop.signal);',
    told: '4 tasks of 500 ms that began together ended ',
  },
  K12: {
    find: 'await report(task, await outcome);',
    instead: 'const last = await outcome;\n  running.delete(key);\n  await report(task, last);',
    told: 'two heartbeats neither listed slow_1 nor said that a report is pending',
  },
  K13: {
    find: "if (said.code === 'NOT_A_MEMBER')",
    instead:
      "if (message.reports) message.reports[0].result = 'changed';\n    if (said.code === 'NOT_A_MEMBER')",
    told: 'it reported {"kind":"completed","result":"once more"',
  },
  K14: { find: "=== 'stale') stop.abort()", instead: "=== 'stale') void 0", told: 'it did not stop within ' },
  K15: { find: '?.stop.abort();', instead: ';', told: 'it did not report the outcome within ' },
  K16: {
    find: 'error: { message: error.message }',
    instead: "error: { message: 'oops' }",
    told: 'the report "oops"',
  },
  K17: { find: 'if (!ballots.has(proposal)) ', instead: '', told: 'it voted ' },
  K18: {
    find: 'if (said.isUnknown) void join();',
    instead: 'if (said.isUnknown) process.exit(0);',
    told: 'it ended with exit code 0; expected it to join again',
  },
  K19: {
    find: 'if (said.code !== undefined) process.exit(1);',
    instead: 'if (said.code !== undefined) return;',
    told: 'it did not end within ',
  },
  K20: {
    find: "  await ask('join', { kind: 'drain', incarnation });",
    instead: '  process.exit(0);',
    told: 'it ended with exit code 0; expected it to say drain',
  },
  K21: {
    find: "await report(task, { kind: 'saved'",
    instead: "void report(task, { kind: 'saved'",
    told: 'it reported suspended before its save was answered',
  },
  K22: {
    find: 'read: [message.number]',
    instead: 'read: []',
    told: 'it did not list message 4 under `read`',
  },
  K23: { find: 'if (page.next === undefined) break;', instead: 'break;', told: 'it reported suspended' },
  K24: {
    find: 'throw new Error(said.refusals[0].message)',
    instead: 'return null',
    told: 'it reported suspended after its save was refused',
  },
  K25: { find: ', output: { pieces: pieces.length }', instead: '', told: 'its report must have `output`' },
  K26: { find: 'pieces.slice(after)', instead: 'pieces', told: 'asked for the pieces after 1, it answered' },
  K27: { find: 'share: 0.5, agoMs: 0', instead: 'share: 0.5', told: 'agoMs' },
  K28: { find: 'after: 1, order: 2', instead: 'after: 0, order: 2', told: 'the record echo must have' },
  K29: { find: '[echo.value, data]', instead: '[data, data]', told: 'not ["recorded",' },
};

const source = readFileSync(join(import.meta.dirname, 'plain-agent.mjs'), 'utf8');

/** The command that starts the agent with a flaw. Throws if the text to replace is missing. */
export function flawedAgent({ find, instead }: Flaw): string[] {
  if (source.split(find).length !== 2) throw new Error(`plain-agent.mjs does not have once: ${find}`);
  return [process.execPath, '--input-type=module', '--eval', source.replace(find, () => instead)];
}
