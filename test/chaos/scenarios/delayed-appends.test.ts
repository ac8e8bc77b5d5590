/**
 * Delayed appends and lost acknowledgements: an entry is stored at its expected sequence or not at all. Only the leader connects
 * through a proxy.
 */
import { expect, test } from 'vitest';
import { SeededRandom } from '../../../src/simulation/engine/random.ts';
import { startHoldingProxy } from '../../support/holding-proxy.ts';
import { withServer } from '../../support/nats-server.ts';
import { until } from '../../support/until.ts';
import {
  echoes,
  expectEachOnce,
  isAcknowledgement,
  isAppend,
  keepWorking,
  leadersOf,
  noAppendTimeout,
  noHeartbeatTimeout,
  untilLeads,
  untilSame,
  watchful,
  withStage,
} from './stage.ts';

const server = withServer();
const stage = withStage('slots');

async function trio(settings: Record<string, number>, ofSecond = {}) {
  const scene = await stage.scene(server().url, settings);
  const proxy = stage.ending(await startHoldingProxy(server()));
  const first = await scene.start({ id: 'first', priority: 3, servers: proxy.url });
  const [second, third] = await Promise.all([
    scene.start({ id: 'second', priority: 2, settings: ofSecond }),
    scene.start({ id: 'third', priority: 1 }),
  ]);
  return { scene, proxy, first, second, third };
}

test('a delayed append is refused and has no effects once another term has taken its sequence', async () => {
  const { scene, proxy, first, second, third } = await trio(noAppendTimeout, watchful);
  const held = proxy.holdNext(isAppend);
  const submitted = echoes(scene.client, 20);
  await held.taken;
  first.signal('SIGSTOP');
  expect(await untilLeads(scene, (leader) => leader !== 'first')).toBe('second');
  const handles = [...(await submitted), ...(await echoes(scene.client, 20))];
  await Promise.all(handles.map((handle) => handle.outcome()));
  // 10071: wrong last sequence.
  expect(await held.release()).toContain('10071');
  first.signal('SIGCONT');
  handles.push(...(await echoes(scene.client, 20)));
  const report = await expectEachOnce(scene, handles, server().url);
  expect(leadersOf(report)).toEqual(['1 first', '2 second']);
  const copies = await untilSame([first, second, third]);
  expect(new Set(copies.map(({ hash }) => hash)).size).toBe(1);
});

test('the next leader builds on an append that lands after its leader was killed', async () => {
  const { scene, proxy, first, second, third } = await trio(noAppendTimeout);
  const held = proxy.holdNext(isAppend);
  const submitted = echoes(scene.client, 20);
  await held.taken;
  // No other agent takes the sequence meanwhile.
  for (const standby of [second, third]) standby.signal('SIGSTOP');
  first.signal('SIGKILL');
  await first.ended;
  const landed = Number(/"seq":\s*(\d+)/.exec(await held.release())?.[1]);
  for (const standby of [second, third]) standby.signal('SIGCONT');
  const handles = [...(await submitted), ...(await echoes(scene.client, 20))];
  const report = await expectEachOnce(scene, handles, server().url);
  expect(report.terms.map(({ term, sequence }) => [term, sequence > landed])).toEqual([
    [1, false],
    [2, true],
  ]);
});

test('a stalled append is resent at the same sequence, and the late copy changes nothing', async () => {
  const { scene, proxy } = await trio(noHeartbeatTimeout);
  const held = proxy.holdNext(isAppend);
  const handles = await echoes(scene.client, 20);
  await held.taken;
  await Promise.all(handles.map((handle) => handle.outcome()));
  expect(await held.release()).toContain('10071');
  handles.push(...(await echoes(scene.client, 20)));
  const report = await expectEachOnce(scene, handles, server().url);
  expect(leadersOf(report)).toEqual(['1 first']);
});

test('losing one acknowledgement in five causes no duplicate task and no election, and the resends end with the losses', async () => {
  const { scene, proxy } = await trio(noHeartbeatTimeout);
  const work = keepWorking(scene.client);
  let isLossy = true;
  let lost = 0;
  let refused = 0;
  const random = new SeededRandom('acknowledgements');
  proxy.swallow((frame) => {
    // An entry that is sent again after it was stored has the wrong last sequence.
    if (frame.includes('"err_code":10071')) refused += 1;
    if (!isLossy || !isAcknowledgement(frame) || random.next() >= 0.2) return false;
    lost += 1;
    return true;
  });
  await until(() => lost >= 10);
  isLossy = false;
  expect(refused).toBeGreaterThan(0);
  // A loss costs a timeout and a resend. Once these have stopped, the leader writes at its former pace.
  const resendsInHundredTasks = async (): Promise<number> => {
    const before = refused;
    await work.goesOn(100);
    return refused - before;
  };
  await expect.poll(resendsInHundredTasks).toBe(0);
  const report = await expectEachOnce(scene, await work.stop(), server().url);
  expect(leadersOf(report)).toEqual(['1 first']);
});
