/** Measures the time from SIGKILL of the leader until the console in a browser shows the next one. It should be under 2 s. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { chromium, type Page } from 'playwright-core';
import { browserPath } from '../test/support/browser.ts';
import { freePort } from '../test/support/free-port.ts';

/** The line that `conclave up --json` prints first. */
interface Up {
  readonly http: string;
  readonly leader: string;
  readonly agents: readonly { readonly id: string; readonly pid: number }[];
}

const KILLS = 5;
/** Relative to this program in `dist/bench`. */
const command = fileURLToPath(new URL('../lib/command.cjs', import.meta.url));

const executablePath = browserPath();
if (executablePath === null) console.log('SKIPPED: there is no Chromium');
else {
  const browser = await chromium.launch({ executablePath, args: ['--no-sandbox', '--disable-gpu'] });
  const times: number[] = [];
  for (let i = 0; i < KILLS; i += 1) times.push(await nextLeaderShownMs(await browser.newPage()));
  console.log(`leader killed, until the console shows the next: ${times.join(', ')} ms`);
  await browser.close();
}

async function nextLeaderShownMs(page: Page): Promise<number> {
  const ports = ['--port', String(await freePort()), '--http', String(await freePort())];
  const up = spawn(process.execPath, [command, 'up', '--json', '--agents', '2', ...ports], {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  const ended = once(up, 'exit');
  try {
    const [line] = (await once(createInterface({ input: up.stdout }), 'line')) as [string];
    const { http, leader, agents } = JSON.parse(line) as Up;
    const says = (hasText: RegExp): Promise<void> =>
      page.locator('[aria-live=polite]', { hasText }).waitFor({ state: 'attached' });
    await page.goto(http);
    await says(new RegExp(`${leader} leads`));
    const killedAt = performance.now();
    for (const { id, pid } of agents) if (id === leader) process.kill(pid, 'SIGKILL');
    await says(new RegExp(`(?!${leader})agent_\\d leads`));
    return Math.round(performance.now() - killedAt);
  } finally {
    await page.close();
    up.kill('SIGTERM');
    await ended;
  }
}
