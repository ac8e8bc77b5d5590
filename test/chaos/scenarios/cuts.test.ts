/** A leader whose link to the broker is cut in one or both directions, while the other agents keep working. */
import { expect, test } from 'vitest';
import { startHoldingProxy } from '../../support/holding-proxy.ts';
import { withServer } from '../../support/nats-server.ts';
import { startTcpProxy } from '../../support/tcp-proxy.ts';
import { until } from '../../support/until.ts';
import {
  echoes,
  expectEachOnce,
  isAppend,
  leadersOf,
  untilLeads,
  untilSame,
  watchful,
  withStage,
  noAppendTimeout,
} from './stage.ts';

const server = withServer();
const stage = withStage('cuts');

/** `first` leads, and comes through the proxy. Only `second` suspects a silent leader, so it is the successor of one. */
async function trio<T extends { readonly url: string; stop(): Promise<void> }>(begun: Promise<T>) {
  const scene = await stage.scene(server().url);
  const proxy = stage.ending(await begun);
  const first = await scene.start({ id: 'first', priority: 3, servers: proxy.url });
  const others = await Promise.all([
    scene.start({ id: 'second', priority: 2, settings: { ...noAppendTimeout, ...watchful } }),
    scene.start({ id: 'third', priority: 1, settings: noAppendTimeout }),
  ]);
  return { scene, proxy, first, all: [first, ...others] };
}

test.each(['cut', 'stall'] as const)(
  'an unreachable leader (%s) steps down, and exactly one new term begins',
  async (how) => {
    const { scene, proxy, first, all } = await trio(startTcpProxy(server()));
    const handles = await echoes(scene.client, 20);
    await Promise.all(handles.map((handle) => handle.outcome()));
    proxy[how]();
    const next = await untilLeads(scene, (leader) => leader !== 'first');
    // The broker reports a closed connection to both standbys at once, and on a slow machine the worse one can claim first.
    expect(next).toBeOneOf(how === 'cut' ? ['second', 'third'] : ['second']);
    handles.push(...(await echoes(scene.client, 20)));
    // No message can have reached it.
    await until(async () => (await first.copy())?.isLeader === false);
    proxy.heal();
    await untilSame(all);
    const report = await expectEachOnce(scene, handles, server().url);
    expect(leadersOf(report)).toEqual(['1 first', `2 ${next}`]);
  },
);

test('appends of a leader that can send but not receive are stored exactly once', async () => {
  const { scene, proxy, first, all } = await trio(startHoldingProxy(server()));
  const held = proxy.holdNext(isAppend);
  const submitted = echoes(scene.client, 20);
  await held.taken;
  proxy.swallow(() => true);
  const stored = await held.release();
  const landed = Number(/"seq":\s*(\d+)/.exec(stored)?.[1]);
  const handles = [...(await submitted), ...(await echoes(scene.client, 20))];
  expect((await scene.client.status()).leader).toBe('second');
  await until(async () => (await first.copy())?.isLeader === false);
  proxy.swallow(null);
  const copies = await untilSame(all);
  expect(new Set(copies.map(({ hash }) => hash)).size).toBe(1);
  const report = await expectEachOnce(scene, handles, server().url);
  expect(leadersOf(report)).toEqual(['1 first', '2 second']);
  expect(report.terms[1]?.sequence).toBeGreaterThan(landed);
});
