/** `WS /coordination/recent`, of a real agent on a real nats-server. */
import { expect, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { root, withSites } from './site.ts';
import { PATIENCE_MS } from '../support/until.ts';

const open = withSites();

interface Told {
  readonly kind: string;
  readonly recent?: {
    readonly after: number;
    readonly rows: readonly { readonly id: string; readonly line: { readonly text: string } | null }[];
  };
}

test('a watcher receives descriptions of new events', async () => {
  const site = await open({ agents: [{ id: 'ada', tasks: { scan: () => 'clean' } }] });
  const socket = new WebSocket(`${site.http.url.replace('http', 'ws')}${root}/recent`);
  const heard: Told[] = [];
  socket.on('message', (data: Buffer) => {
    heard.push(JSON.parse(data.toString('utf8')) as Told);
  });
  await vi.waitFor(() => {
    expect(heard[0]).toMatchObject({ kind: 'recent', recent: { rows: [] } });
  }, PATIENCE_MS);
  await site.call(`${root}/tasks`, { json: { task_type: 'scan', target: 'web-02' } });
  await vi.waitFor(() => {
    const rows = heard.findLast(({ recent }) => recent !== undefined)?.recent?.rows ?? [];
    expect(rows.map(({ line }) => line?.text)).toContain('ada completed scan web-02');
  }, PATIENCE_MS);
});
