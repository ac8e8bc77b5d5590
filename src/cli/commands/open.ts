/** `conclave open`: opens the fleet's console in a browser. */
import type { Command } from 'commander';
import { ConclaveError } from '../../domain/model/errors.ts';
import { hasBrowser } from '../input/environment.ts';
import { printAnswer } from '../output/output.ts';
import { addKeyOptions, configurationFor, sharedOptionsOf } from '../input/shared-options.ts';

const help = `
Where no browser can be opened, as over SSH, it prints the address, to be opened elsewhere.`;

/** Timeout for checking that the console is being served. */
const SERVER_PATIENCE_MS = 3_000;

export function addOpen(program: Command): void {
  const command = program
    .command('open')
    .description('open the page that `conclave up` and `conclave serve` show of a fleet');
  addKeyOptions(command, [
    ['http.port', '--port <n>', 'of the HTTP server (default: 8200)'],
    ['http.host', '--host <address>', 'of the HTTP server (default: 127.0.0.1)'],
    ['http.publicUrl', '--public-url <url>', 'where the page is, if a proxy stands before the server'],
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
    isOpened ? `${url} is open in your browser` : `no browser can be opened here; open this in one: ${url}`,
  );
}

/** Throws `NOT_FOUND`. */
async function checkServed(url: string): Promise<void> {
  const isServed = await fetch(url, { signal: AbortSignal.timeout(SERVER_PATIENCE_MS) }).then(
    ({ ok }) => ok,
    () => false,
  );
  if (isServed) return;
  const message = `there is no page at ${url}; \`conclave up\` and \`conclave serve\` show one, and say where`;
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
