/** `conclave open`: opens the fleet's console in a browser. */
import type { Command } from 'commander';
import { ConclaveError } from '../../domain/base/errors.ts';
import { hasBrowser } from '../input/environment.ts';
import { printAnswer } from '../output/terminal.ts';
import { addKeyOptions, configurationFor, sharedOptionsOf } from '../input/shared-options.ts';

const help = `
If no browser is available, as over SSH, prints the URL instead.`;

/** Timeout for checking that the console is being served. */
const SERVER_PATIENCE_MS = 3_000;

export function addOpen(program: Command): void {
  const command = program
    .command('open')
    .description('open the web console served by `conclave up` or `conclave serve`');
  addKeyOptions(command, [
    ['http.port', '--port <n>', 'port of the HTTP server (default: 8200)'],
    ['http.host', '--host <address>', 'address of the HTTP server (default: 127.0.0.1)'],
    ['http.publicUrl', '--public-url <url>', 'URL of the console behind a proxy'],
  ])
    .addHelpText('after', help)
    .action(openPage);
}

async function openPage(_options: object, command: Command): Promise<void> {
  const { isJson } = sharedOptionsOf(command);
  const configuration = configurationFor(command);
  const here = `http://${reachable(configuration.value('http.host'))}:${configuration.value('http.port')}`;
  const url = `${(configuration.given('http.publicUrl') ?? here).replace(/\/+$/, '')}/`;
  await checkServed(url);
  const isOpened = hasBrowser() && (await openBrowser(url));
  printAnswer(isJson, { url, isOpened }, () =>
    isOpened ? `${url} is open in your browser` : `no browser is available; the console is at ${url}`,
  );
}

/** Throws `NOT_FOUND`. */
async function checkServed(url: string): Promise<void> {
  const isServed = await fetch(url, { signal: AbortSignal.timeout(SERVER_PATIENCE_MS) }).then(
    ({ ok }) => ok,
    () => false,
  );
  if (isServed) return;
  const message = `no console is served at ${url}; start one with \`conclave up\` or \`conclave serve\``;
  throw new ConclaveError('NOT_FOUND', message);
}

async function openBrowser(url: string): Promise<boolean> {
  const { default: open } = await import('open');
  return open(url).then(
    () => true,
    () => false,
  );
}

/** The host for a URL. A wildcard listen address is reached through loopback. */
function reachable(host: string): string {
  if (host === '0.0.0.0' || host === '::') return '127.0.0.1';
  return host.includes(':') ? `[${host}]` : host;
}
