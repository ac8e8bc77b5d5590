/** An approver works through a long inbox on a phone, and an operator asks again for votes that expired. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { connectFleet, defineWorkflow, joinFleet } from '../../src/index.ts';
import { proxy, signedIn } from '../http/proxy-users.ts';
import { agentOptions } from '../http/site.ts';
import { freePort } from '../support/free-port.ts';
import { startConclave } from '../support/command.ts';
import { faultsOn } from './accessibility.ts';
import { hasNoBrowser, patientWords, withVisitor } from './console-session.ts';

const HOUR_MS = 3_600_000;

describe.skipIf(hasNoBrowser)('the inbox of votes', () => {
  const { open, fleet: documentOf } = withVisitor(['--agents', '1'], { formatDelayMs: 1 });
  const connect = async () => {
    const fleet = await connectFleet({ servers: documentOf().servers });
    onTestFinished(() => fleet.close());
    return fleet;
  };

  async function serveBehindProxy() {
    const port = await freePort();
    const words = [
      'serve',
      '--json',
      '--servers',
      documentOf().servers,
      '--port',
      String(port),
      ...patientWords(),
    ];
    const options = [
      '--proxy-user-header',
      proxy.userHeader,
      '--proxy-groups-header',
      proxy.groupsHeader,
      '--proxy-everyone',
      'vote',
    ];
    const server = startConclave([...words, ...options], {
      env: { CONCLAVE_HTTP_PROXY_SECRET: proxy.secret },
    });
    await server.line(/"kind":"serving"/);
    return `http://127.0.0.1:${port}`;
  }

  test('a person on a phone decides ten of 300 votes in order of their deadlines', async () => {
    const fleet = await connect();
    // 7 and 300 have no common divisor, so the ranks are all numbers below 300, in another order than that of opening.
    const ranks = Array.from({ length: 300 }, (_, index) => (7 * index + 5) % 300);
    const refund = (rank, people) => ({
      type: 'refund',
      name: `secret-${rank}`,
      payload: { order: `order-${rank}.` },
      approval: { people, timeoutMs: (2 + rank) * HOUR_MS },
    });
    await fleet.submitMany([...ranks.map((rank) => refund(rank, ['ina'])), refund(-1, ['bob'])]);
    const context = {
      viewport: { width: 390, height: 844 },
      isMobile: true,
      hasTouch: true,
      extraHTTPHeaders: signedIn('ina'),
    };
    const page = await open(`${await serveBehindProxy()}/`, { context });

    await page.getByRole('heading', { name: '300 votes wait for you' }).waitFor();
    expect(await page.getByRole('button', { name: /^Approve/ }).count()).toBe(0);
    expect(await faultsOn(page)).toEqual([]);
    await page.getByRole('link', { name: 'Open the most urgent' }).tap();
    for (let rank = 0; rank < 10; rank += 1) {
      await page.getByRole('heading', { name: `refund · order: order-${rank}.` }).waitFor();
      const [verb, noun] = rank % 2 === 0 ? ['Approve', 'approval'] : ['Reject', 'rejection'];
      await page.getByRole('button', { name: new RegExp(`^${verb}`) }).tap();
      await page.getByRole('button', { name: `Confirm ${noun}` }).tap();
      const next = page.getByRole('link', { name: /^Next vote/ });
      // It is easy to tap, and has no fill that would make it look like a ballot.
      expect((await next.boundingBox())?.height).toBeGreaterThanOrEqual(44);
      expect(await page.evaluate("getComputedStyle(document.querySelector('a.next')).backgroundColor")).toBe(
        'rgba(0, 0, 0, 0)',
      );
      await next.tap();
    }
    const { proposals } = await fleet.proposals({ limit: 500 });
    const decided = proposals
      .filter(({ status }) => status !== 'open')
      .sort((a, b) => a.decidedAt - b.decidedAt);
    expect(decided.map(({ data, status }) => [data.payload.order, status])).toEqual(
      Array.from({ length: 10 }, (_, rank) => [`order-${rank}.`, rank % 2 === 0 ? 'approved' : 'rejected']),
    );

    const list = page.getByRole('navigation', { name: 'Votes' });
    for (const rank of [109, 159, 209, 259, 299]) {
      await list.getByRole('button', { name: /^Show more/ }).tap();
      await list.getByText(`order-${rank}.`).waitFor();
    }
    await page.locator('article pre').waitFor();
    expect(await page.locator('pre').count()).toBe(1);
    expect(await page.locator('main').innerText()).not.toMatch(
      /secret-|order--1|task_approval|may a task|Target/,
    );
    expect(await faultsOn(page)).toEqual([]);
  });

  test("a member follows a workflow's link before it asks, and sees the panel's reasons and earlier votes", async () => {
    const respond = defineWorkflow('respond').handle(async ({ payload }, { receive, ask }) => {
      await receive('begin');
      return (await ask('may', { type: 'isolate', data: payload, teams: ['oncall'], panel: ['edr'] }))
        .approved;
    });
    const vote = ({ data }) => ({
      decision: data === 'web-3' ? 'reject' : 'approve',
      reason: `${data} was scanned`,
    });
    const own = { id: 'edr-1', electable: false, capabilities: ['edr'], tasks: [respond], vote };
    const agent = await joinFleet(agentOptions({ servers: documentOf().servers, ...own }));
    onTestFinished(() => agent.leave());
    const [earlier, task] = await agent.fleet.submitMany(
      ['web-3', 'db-1'].map((payload) => ({ type: 'respond', payload })),
    );
    await agent.fleet.send(earlier.id, 'go');
    await earlier.result();

    const context = { extraHTTPHeaders: signedIn('bob', 'oncall') };
    const page = await open(`${await serveBehindProxy()}/?to=votes/task-${task.id}`, { context });
    await page.getByRole('heading', { name: 'This task has no open vote for you' }).waitFor();
    await page.getByText('It may have ended, or ask other people').waitFor();
    await agent.fleet.send(task.id, 'go');
    await page.getByText('db-1 was scanned').waitFor();
    await page.locator('main aside').getByText('web-3').waitFor();
    expect(await faultsOn(page)).toEqual([]);
    await page.getByRole('button', { name: /^Approve/ }).click();
    await page.getByRole('button', { name: 'Confirm approval' }).click();
    expect(await task.result()).toBe(true);
  });

  test('an operator asks again for one task, and for a group of failures', async () => {
    const fleet = await connect();
    const approval = { people: ['ina'], timeoutMs: 1 };
    const tasks = await fleet.submitMany([1, 2, 3].map(() => ({ type: 'lapsed', approval })));
    await Promise.all(tasks.map((each) => each.outcome()));
    const votesOn = async ({ id }) =>
      (await fleet.proposals({ status: 'expired' })).proposals.filter(({ task }) => task === id).length;
    const counts = () => Promise.all(tasks.map(votesOn));

    const page = await open('#/');
    await page.getByRole('link', { name: /The last 3 votes on lapsed expired/ }).waitFor();
    await page.evaluate((id) => (location.hash = `#/tasks/${id}`), tasks[0].id);
    await page.getByRole('button', { name: 'Ask again' }).click();
    await page.getByText(`${tasks[0].id} --ask-again`).waitFor();
    await page.getByRole('button', { name: 'Open a new vote' }).click();
    await expect.poll(counts).toEqual([2, 1, 1]);
    await page.evaluate(() => (location.hash = '#/failures?type=lapsed'));
    await page
      .getByRole('button', { name: /^Ask again for these/ })
      .first()
      .click();
    await page.getByRole('button', { name: 'Ask again for 3 tasks' }).click();
    await expect.poll(counts).toEqual([3, 2, 2]);
  });
});
