/**
 * The leader dies at peak load, seen from HTTP: clients post tasks as fast as they can, each with a key and with retries, while the
 * leader is killed with SIGKILL. `bench/measures/fail-over.ts` measures how long the fleet then takes no work.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { afterEach, expect, test } from 'vitest';
import { startHttpServer, type HttpServer } from '../../src/index.ts';
import { endAgents, startAgent, type AgentProcess } from '../support/agent-process.ts';
import { withServer } from '../support/nats-server.ts';
import { sample } from '../support/sample.ts';
import { patientSettings } from '../support/patient-settings.ts';
import { httpOptions } from './site.ts';

const POSTS = sample({ large: 2_000, small: 400 });
const KILL_AFTER = (POSTS * 3) / 8;
/** Each has one post in flight. */
const CLIENTS = 40;

/** Far less than the server's default, which rides over a fail-over: here the client sees it. */
const WRITE_TIMEOUT_MS = 200;

const server = withServer();
let http: HttpServer | undefined;

afterEach(async () => {
  await http?.close();
  await endAgents();
});

test('a leader killed under load: every 201 is listed once, and reads never fail', async () => {
  const servers = server().url;
  const fleet = 'peak';
  const start = (id: string): Promise<AgentProcess> =>
    startAgent({ servers, fleet, id, slots: 64, settings: patientSettings });
  // The first leads from when it is there.
  const leader = await start('a');
  await Promise.all(['b', 'c'].map(start));
  http = await startHttpServer(httpOptions({ servers, fleet, timeoutMs: WRITE_TIMEOUT_MS }));
  const { url } = http;

  const post = async (i: number): Promise<string> => {
    for (;;) {
      const answer = await fetch(`${url}/coordination/tasks`, {
        method: 'POST',
        headers: { 'Content-Type': 'application/json', 'Idempotency-Key': `key-${String(i)}` },
        body: JSON.stringify({ task_type: 'echo', payload: { i } }),
      });
      const body = (await answer.json()) as { task_id: string; detail?: string };
      if (answer.status === 201) return body.task_id;
      // The rate limit counts the time that a client's requests take the leader. A busy machine can use that up with one stall.
      const status = body.detail?.startsWith('rate limit exceeded') === true ? 429 : 503;
      expect([answer.status, answer.headers.get('Retry-After')]).toEqual([status, expect.any(String)]);
      await delay(50);
    }
  };

  const termsRead = new Set<number>();
  const read = async (): Promise<void> => {
    const answer = await fetch(`${url}/coordination/tasks?limit=50`);
    expect(answer.status).toBe(200);
    termsRead.add(((await answer.json()) as { as_of: { term: number } }).as_of.term);
  };

  let next = 0;
  const posted: string[] = [];
  const client = async (): Promise<void> => {
    while (next < POSTS) {
      const i = next++;
      if (i === KILL_AFTER) leader.signal('SIGKILL');
      posted.push(await post(i));
    }
  };
  const reader = async (): Promise<void> => {
    while (posted.length < POSTS || termsRead.size < 2) await read().then(() => delay(20));
  };
  await read();
  await Promise.all([reader(), ...Array.from({ length: CLIENTS }, client)]);

  // A consistent read asks the leader, so it needs a server that waits for the answer.
  const patient = await startHttpServer(httpOptions({ servers, fleet }));
  const listed = await everyTask(patient.url).finally(() => patient.close());
  expect(new Set(listed).size).toBe(listed.length);
  expect(listed.toSorted()).toEqual(posted.toSorted());
  expect([...termsRead]).toEqual([1, 2]);
  expect(await (await fetch(`${url}/coordination/election`)).json()).toMatchObject({ term: 2 });
});

/** Ids of all tasks, page by page. */
async function everyTask(url: string): Promise<string[]> {
  const ids: string[] = [];
  let cursor: string | null = null;
  do {
    const query: string = cursor === null ? '' : `&cursor=${encodeURIComponent(cursor)}`;
    const answer = await fetch(`${url}/coordination/tasks?limit=500&consistent=true${query}`);
    const page = (await answer.json()) as { items: { task_id: string }[]; next_cursor: string | null };
    ids.push(...page.items.map(({ task_id }) => task_id));
    cursor = page.next_cursor;
  } while (cursor !== null);
  return ids;
}
