/**
 * Runs Schemathesis, a public tester of APIs, against a real server over a real fleet: `make schemathesis`. It is installed
 * into `.local` where Python is; elsewhere this says SKIPPED and why.
 */
import { execa } from 'execa';
import { resolve } from 'node:path';
import { joinFleet, startHttpServer } from '../../src/index.ts';
import { startPrivateServer } from '../../src/nats/server/private-server.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';

const VERSION = '4.32.5';
/** Generated cases for each operation. With a time limit instead, the machine's speed would decide which cases are tried. */
const EXAMPLES = 5;
const folder = resolve(`.local/schemathesis-${VERSION}`);

const problem = await install();
if (problem === null) process.exitCode = await run();
else process.stdout.write(`SKIPPED: ${problem}\n`);

/** Returns why it cannot be installed, or null. */
async function install(): Promise<string | null> {
  // A virtual environment has its path in its programs, so they no longer start once the checkout has moved.
  const tried = await execa(`${folder}/bin/st`, ['--version'], { reject: false });
  if (!tried.failed) return null;
  const made = await execa('python3', ['-m', 'venv', '--clear', folder], { reject: false });
  if (made.failed) return 'there is no python3 with venv here';
  const pip = [
    `${folder}/bin/pip`,
    ['install', '--quiet', '--no-compile', `schemathesis==${VERSION}`],
  ] as const;
  const installed = await execa(...pip, { reject: false });
  return installed.failed ? `Schemathesis cannot be installed: ${installed.stderr.slice(-300)}` : null;
}

async function run(): Promise<number> {
  const nats = await startPrivateServer({ log: silentLog });
  const here = { servers: nats.url, log: silentLog };
  const agents = await Promise.all(
    ['ada', 'bob'].map((id) =>
      joinFleet({ ...here, id, handleSignals: false, tasks: { '*': () => 'done' }, vote: () => 'approve' }),
    ),
  );
  const server = await startHttpServer({ ...here, port: 0 });
  try {
    const { exitCode, shortMessage = '' } = await execa(
      `${folder}/bin/st`,
      [
        ...['--config-file', resolve('infra/schemathesis.toml'), 'run', `${server.url}/openapi.json`],
        ...['--max-examples', String(EXAMPLES), '--seed', '1', '--generation-database', 'none'],
        ...['--continue-on-failure', '--no-color'],
        // Without agents nobody leads; a WebSocket answers no plain request; and a stream or a request to a waiting task stays open.
        ...[
          '--exclude-operation-id-regex',
          '^(removeAgent|follow.*|getTaskOutput.*|getSnapshots.*|requestSnapshot.*|callActor.*)$',
        ],
      ],
      // Schemathesis writes its findings into the working directory.
      { stdio: 'inherit', reject: false, cwd: folder },
    );
    // Without an exit code it could not start, or was killed, and so has not said why.
    if (exitCode === undefined) process.stderr.write(`${shortMessage}\n`);
    return exitCode ?? 1;
  } finally {
    await server.close();
    await Promise.all(agents.map((each) => each.leave().catch(() => undefined)));
    await nats.stop();
  }
}
