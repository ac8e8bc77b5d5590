/** `WS /coordination/live`, of real agents on a real nats-server. */
import { expect, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { makeToken } from '../../src/http/access/tokens.ts';
import { upgradeStatus } from './guarded-site.ts';
import { root, withSites, type Site } from './site.ts';
import { PATIENCE_MS } from '../support/until.ts';

const open = withSites();

interface Told {
  readonly kind: string;
  readonly overview?: {
    readonly at: number;
    readonly sequence: number;
    readonly work: readonly { readonly type: string }[];
  };
}

async function look({ http }: Site): Promise<{ readonly heard: Told[]; readonly socket: WebSocket }> {
  const socket = new WebSocket(`${http.url.replace('http', 'ws')}${root}/live`);
  const heard: Told[] = [];
  socket.on('message', (data: Buffer) => {
    heard.push(JSON.parse(data.toString('utf8')) as Told);
  });
  await new Promise((resolve) => socket.once('open', resolve));
  return { heard, socket };
}

test('sends the fleet at once and after each change, and only heartbeats while idle', async () => {
  const site = await open({ agents: [{ id: 'ada', tasks: { scan: () => 'clean' } }] });
  const { heard } = await look(site);
  await vi.waitFor(() => {
    expect(heard[0]).toMatchObject({
      kind: 'overview',
      overview: { leader: { id: 'ada', is_there: true }, members: [{ id: 'ada' }], work: [] },
    });
  }, PATIENCE_MS);
  await site.call(`${root}/tasks`, { json: { task_type: 'scan' } });
  await vi.waitFor(() => {
    expect(heard.at(-1)?.overview?.work).toMatchObject([{ type: 'scan', per_minute: 1, running: 0 }]);
  }, PATIENCE_MS);
  const isBeat = ({ kind }: Told): boolean => kind === 'beat';
  await vi.waitFor(
    () => {
      expect(heard.slice(-3).every(isBeat)).toBe(true);
    },
    { timeout: PATIENCE_MS },
  );
  // A page sets its clock by the overview, so a later viewer must not be left with the old one.
  const latestAt = (told: Told[]): number => told.findLast((each) => !isBeat(each))?.overview?.at ?? 0;
  const before = latestAt(heard);
  const later = await look(site);
  await vi.waitFor(() => expect(latestAt(later.heard)).toBeGreaterThan(before + 1_000), PATIENCE_MS);
});

test('admits a logged-in browser and refuses a foreign page', async () => {
  const reader = makeToken('reader', ['read']);
  const site = await open({ agents: [{ id: 'ada' }], http: { tokens: [reader.entry] } });
  const Origin = site.http.url;
  const { headers } = await site.call(`${root}/session`, {
    json: { token: reader.token },
    headers: { Origin },
  });
  const Cookie = headers.get('Set-Cookie')?.split(';')[0] ?? '';
  const statusOf = (given: Record<string, string>): Promise<number> =>
    upgradeStatus(site.http, given, `${root}/live`);
  expect(await statusOf({ Origin, Cookie })).toBe(101);
  expect(await statusOf({ Origin })).toBe(401);
  expect(await statusOf({ Origin: 'https://evil.example', Cookie })).toBe(403);
});
