/** The console behind a real oauth2-proxy, with the files that the guide prints. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, get } from 'node:http';
import { json } from 'node:stream/consumers';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { makeToken } from '../../src/http/access/tokens.ts';
import { joinFleet } from '../../src/index.ts';
import { agentOptions } from '../http/site.ts';
import { startConclave } from '../support/command.ts';
import { textOf } from '../support/docs.ts';
import { freePort } from '../support/free-port.ts';
import { isMissing, pathOf, startNginx } from '../support/http-tools.ts';
import { withServer } from '../support/nats-server.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { faultsOn } from './accessibility.ts';
import { hasNoBrowser, launchBrowser, patientWords, saysThat, withVisitor } from './console-session.ts';
import { startProvider } from './identity-provider.ts';

const [alice, zoe, intern, guest] = ['alice', 'zoë', 'intern', 'guest'].map((name) => `${name}@example.com`);
const groups = { [alice]: ['all', 'staff'], [zoe]: ['on-call'], [intern]: ['staff'], [guest]: [] };
const SECRET = 'shared-by-the-proxy-and-the-server';
const ci = makeToken('ci', ['read']);

/** Starts a fleet, `serve`, the provider and the proxy. Every address of the guide is replaced by one on loopback. */
async function deploy(servers) {
  const folder = mkdtempSync(join(tmpdir(), 'sign-in-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const saved = (name, text) => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  const [issuer, port, proxyPort] = [await startProvider(groups), await freePort(), await freePort()];
  const url = `http://127.0.0.1:${proxyPort}`;
  const printed = (language) =>
    textOf('docs/guides/sign-in.md')
      .split(`\`\`\`${language}\n`)[1]
      .split('```')[0]
      .replaceAll(':8200', `:${port}`)
      .replaceAll(':4180', `:${proxyPort}`)
      .replaceAll('https://ops.example.org', url)
      .replaceAll('https://login.example.org', issuer);
  const agent = await joinFleet(agentOptions({ servers, id: 'ada', tasks: { payout: () => 'paid' } }));
  onTestFinished(() => agent.leave());
  const files = [
    '--config',
    saved('conclave.yaml', printed('yaml')),
    '--tokens',
    saved('tokens.json', JSON.stringify({ tokens: [ci.entry] })),
  ];
  const server = startConclave(
    ['serve', '--json', '--audit', '--servers', servers, '--port', String(port), ...files, ...patientWords()],
    { env: { CONCLAVE_HTTP_PROXY_SECRET: SECRET } },
  );
  await server.line(/"kind":"serving"/);
  const proxy = execa(
    pathOf('oauth2-proxy'),
    ['--config', saved('proxy.cfg', printed('toml')), '--cookie-secure=false'],
    {
      reject: false,
      env: {
        OAUTH2_PROXY_BASIC_AUTH_PASSWORD: SECRET,
        OAUTH2_PROXY_CLIENT_SECRET: 'unused',
        OAUTH2_PROXY_COOKIE_SECRET: 'c'.repeat(32),
      },
    },
  );
  onTestFinished(async () => {
    proxy.kill();
    await proxy;
  });
  await expect.poll(async () => (await fetch(`${url}/ping`)).status).toBe(200);
  return { url, fleet: agent.fleet, server, printed };
}

/** Answers like Authelia for a person without groups. Returns its URL. */
async function startForwardAuthentication(name) {
  const server = createServer((_, response) => response.setHeader('Remote-Email', name).end()).listen(
    0,
    '127.0.0.1',
  );
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

async function signIn(browser, address, name) {
  const page = await browser.newPage();
  page.setDefaultTimeout(PATIENCE_MS);
  page.on('pageerror', (error) => expect.soft(error).toBeUndefined());
  await page.goto(address);
  await page.getByRole('button', { name: 'Sign in' }).click();
  await page.getByRole('link', { name }).click();
  return page;
}

async function approve(page, shown) {
  await page.getByRole('button', { name: /^Approve/ }).click();
  await page.locator('dialog pre').getByText(shown).waitFor();
  await page.getByRole('button', { name: 'Confirm approval' }).click();
  await page.locator('dialog[open]').waitFor({ state: 'detached' });
}

/** Sends a ballot from the page, with headers that claim Alice's name and the widest group. Returns the error's code. */
function forgeBallot(page, proposal, voter) {
  const headers = {
    'Content-Type': 'application/json',
    'X-Forwarded-Email': alice,
    'X-Forwarded-Groups': 'on-call',
  };
  return page.evaluate(
    async ([path, init]) => (await (await fetch(path, init)).json()).code,
    [
      `/coordination/consensus/proposals/${proposal}/ballots`,
      { method: 'POST', headers, body: JSON.stringify({ voter, decision: 'approve' }) },
    ],
  );
}

describe.skipIf(isMissing('oauth2-proxy'))('behind oauth2-proxy', { timeout: 4 * PATIENCE_MS }, () => {
  const nats = withServer();

  test.skipIf(hasNoBrowser)('two people approve a task, and a third cannot', async () => {
    const { url, fleet, server } = await deploy(nats().url);
    const browser = await launchBrowser();
    onTestFinished(() => browser.close());
    const task = await fleet.submit({
      type: 'payout',
      payload: { to: 'Acme Ltd', amount: 48_000 },
      approval: { people: [alice, zoe] },
    });
    const { proposal } = await fleet.task(task.id);

    const ofIntern = await signIn(browser, `${url}/?at=2#/tasks/${task.id}`, intern);
    await ofIntern.getByRole('heading', { name: 'No votes yet' }).waitFor();
    expect(await forgeBallot(ofIntern, proposal, alice)).toBe('FORBIDDEN');
    expect(await forgeBallot(ofIntern, proposal)).toBe('NOT_A_VOTER');
    // A new vote appears without a reload.
    await fleet.openProposal({
      type: 'lunch',
      data: { dish: 'soup' },
      people: [intern],
      timeoutMs: 600_000,
    });
    await approve(ofIntern, 'soup');
    expect(await ofIntern.content()).not.toContain('Acme');
    await ofIntern.close();

    const ofGuest = await signIn(browser, url, guest);
    await ofGuest.getByRole('heading', { name: 'No access' }).waitFor();
    await ofGuest.getByText('The proxy sent no groups').waitFor();
    expect(await forgeBallot(ofGuest, proposal)).toBe('FORBIDDEN');
    await ofGuest.close();

    const ofAlice = await signIn(browser, url, alice);
    await ofAlice.locator('article pre').getByText('Acme Ltd').waitFor();
    expect(await ofAlice.getByRole('link').allTextContents()).toEqual([
      'Your votes',
      expect.stringContaining('payout'),
    ]);
    expect(await faultsOn(ofAlice)).toEqual([]);
    await approve(ofAlice, 'Acme Ltd');
    expect(await fleet.task(task.id)).toMatchObject({ status: 'awaiting_approval' });

    const ofZoe = await signIn(browser, `${url}/?to=votes/${proposal}`, zoe);
    await saysThat(ofZoe, /ada leads/);
    expect(ofZoe.url()).toContain(`#/votes/${proposal}`);
    await ofZoe.getByRole('banner').getByText(zoe).waitFor();
    await approve(ofZoe, 'Acme Ltd');
    expect(await task.result()).toBe('paid');
    await ofZoe.close();

    await fleet.submit({
      type: 'payout',
      payload: `${'row '.repeat(100_000)}last`,
      approval: { people: [alice], description: 'Payroll' },
    });
    await ofAlice.getByRole('navigation', { name: 'Votes' }).getByRole('link', { name: 'Payroll' }).click();
    const whole = await ofAlice.getByRole('link', { name: 'show the full value' }).getAttribute('href');
    expect((await (await ofAlice.request.get(whole)).json()).payload).toMatch(/row last$/);

    await ofAlice.context().clearCookies();
    await ofAlice.getByRole('heading', { name: 'Your sign-in has ended' }).waitFor();
    // So the console itself has asked for nothing that its user may not see.
    const lines = server
      .said()
      .split('\n')
      .filter((line) => line.includes('"msg":"audit"'))
      .map((line) => JSON.parse(line));
    expect(lines.map(({ who, action, outcome }) => `${who} ${action} ${outcome}`)).toEqual([
      `${intern} castBallot FORBIDDEN`,
      `${intern} castBallot NOT_A_VOTER`,
      `${intern} castBallot ok`,
      `${guest} castBallot FORBIDDEN`,
      `${alice} castBallot ok`,
      `${zoe} castBallot ok`,
    ]);
  });

  test.skipIf(isMissing('nginx'))('nginx routes tokens past the proxy', async () => {
    const { printed } = await deploy(nats().url);
    const example = textOf('infra/nginx/conclave.conf').replace(
      /proxy_pass .*;/,
      'proxy_pass http://$conclave_upstream;',
    );
    const socketPath = startNginx(printed('nginx') + example);
    const answerTo = async (headers) => {
      const [response] = await once(get({ socketPath, path: '/coordination/status', headers }), 'response');
      return [response.resume().statusCode, 'conclave-sequence' in response.headers ? 'server' : 'proxy'];
    };
    await expect.poll(() => answerTo({ Authorization: `Bearer ${ci.token}` })).toEqual([200, 'server']);
    expect(await answerTo({ Authorization: 'Bearer unknown', 'X-Forwarded-Email': alice })).toEqual([
      401,
      'server',
    ]);
    expect(await answerTo({})).toEqual([401, 'proxy']);
  });
});

describe.skipIf(isMissing('nginx'))("with the guide's lines for nginx", () => {
  const nats = withServer();
  const blocks = (language) =>
    textOf('docs/guides/sign-in.md')
      .split(`\`\`\`${language}\n`)
      .map((each) => each.split('```')[0]);

  /** Returns the session of a client with these headers. `location` is added to that of the example. */
  async function sessionBehind({ flags, location, more = '', headers }) {
    const port = await freePort();
    const server = startConclave(
      ['serve', '--json', '--servers', nats().url, '--port', String(port), ...flags],
      { env: { CONCLAVE_HTTP_PROXY_SECRET: SECRET } },
    );
    await server.line(/"kind":"serving"/);
    const socketPath = startNginx(
      textOf('infra/nginx/conclave.conf')
        .replace(':8200', `:${port}`)
        .replace('location / {', () => `${more} location / { ${location.replace('the secret', SECRET)}`),
    );
    return vi.waitFor(
      async () =>
        json((await once(get({ socketPath, path: '/coordination/session', headers }), 'response'))[0]),
      PATIENCE_MS,
    );
  }

  test("the answer of forward authentication replaces a client's headers, also without groups", async () => {
    const agent = await joinFleet(agentOptions({ servers: nats().url, id: 'ada' }));
    onTestFinished(() => agent.leave());
    const session = await sessionBehind({
      flags:
        '--proxy-user-header Remote-Email --proxy-groups-header Remote-Groups --proxy-groups-separator | --proxy-group on-call=admin --proxy-fold-case --proxy-everyone vote --proxy-person INTERN@example.com=read'.split(
          ' ',
        ),
      location: `auth_request /auth; ${blocks('nginx')[2]}`,
      more: `location = /auth { internal; proxy_pass ${await startForwardAuthentication('Intern@example.com')}; }`,
      headers: { 'Remote-Email': alice, 'Remote-Groups': 'on-call' },
    });
    expect(session).toMatchObject({ name: intern, scopes: ['read', 'vote'] });
  });
});

describe.skipIf(hasNoBrowser)('behind a proxy that redirects', () => {
  const { open, excuse } = withVisitor(['--agents', '1']);

  test('an old link is completed, and opens the same page without its fragment', async () => {
    const page = await open('#/agents/a%2Fb?text=50%25+%26+more&state=alive');
    excuse(/404|400/);
    await saysThat(page, /leads/);
    const link = page.url();
    const again = await open(link.split('#')[0]);
    await again.getByRole('heading', { name: 'a/b' }).waitFor();
    expect(await again.getByPlaceholder('Search by id').inputValue()).toBe('50% & more');
    expect(again.url()).toBe(link);
  });

  test('a redirect from the API ends the sign-in', async () => {
    const page = await open('#/agents');
    await saysThat(page, /leads/);
    // The open page refreshes by itself, and a redirect of that request would remove the link before the click.
    await page.route('**/coordination/**', async (route) => {
      const hasClicked = await page.evaluate(() => location.hash.startsWith('#/tasks'));
      await (hasClicked ? route.fulfill({ status: 302, headers: { location: '/login' } }) : route.continue());
    });
    await page.getByRole('link', { name: 'Tasks' }).click();
    await page.getByRole('heading', { name: 'Your sign-in has ended' }).waitFor();
    await page.unrouteAll({ behavior: 'wait' });
    await page.getByRole('button', { name: 'Sign in again' }).click();
    await page.getByRole('heading', { name: 'Tasks' }).waitFor({ state: 'attached' });
  });
});
