/** `conclave try-agent`: a protocol conformance test for an agent in any language. */
import type { Command } from 'commander';
import { exitCodes } from '../exit-codes.ts';
import { clipped, colors, compose, type Printable } from '../output/styled.ts';
import { exitAfterFlush, printItem, remark } from '../output/terminal.ts';
import { endingSignals, exitCodeOfSignal } from '../../sdk/agent/signals.ts';
import { configurationFor, sharedOptionsOf } from '../input/shared-options.ts';
import type { Result } from '../try-agent/run-checks.ts';
import type { ShownMessage } from '../try-agent/scripted-leader.ts';
import { list, text } from '../input/values.ts';
import { invalidField } from '../../domain/base/errors.ts';

interface Options {
  readonly check?: readonly string[];
}

const help = `
The command is started with NATS_URL, CONCLAVE_FLEET and CONCLAVE_AGENT_ID, once or several times, on a private nats-server.
The agent must handle three task types:
  echo     returns its payload
  slow     takes payload.ms milliseconds, or until it is stopped
  fail     fails with the text payload.message
It is also checked for its progress and the features durable, output and journal, if it has them and handles:
  keep     saves its payload as "kept" unless that is saved, waits for a message, and returns [kept, message]
  tell     writes each item of its payload, a list, as output
  half     reports the progress 0.5, and runs until it is stopped
  flow     receives "first", returns that message from the step "echo", receives "second", and returns [echo, second]
--timeout sets how long to wait for each message. The guide "An agent in another language" explains the rules.`;

export function addTryAgent(program: Command): void {
  program
    .command('try-agent')
    .description('test an agent written in any language against the protocol')
    .argument('<command...>', 'command that starts the agent, after --')
    .option(
      '--check <id>',
      'run only this check, such as K7; may be repeated',
      list(text('check', { min: 1, max: 3 })),
    )
    .addHelpText('after', help)
    .action(tryAgent);
}

async function tryAgent(words: readonly string[], { check }: Options, command: Command): Promise<void> {
  const [{ checks, runChecks }, { startPrivateServer }, { openNatsPorts }, { silentLog }] = await Promise.all(
    [
      import('../try-agent/run-checks.ts'),
      import('../../nats/server/private-server.ts'),
      import('../../nats/ports.ts'),
      import('../../runtime/messaging/log.ts'),
    ],
  );
  const unknown = check?.find((id) => !checks.some((each) => each.id === id));
  if (unknown !== undefined) throw invalidField('check', `must be K1 to K${checks.length}, not ${unknown}`);
  const chosen = check === undefined ? checks : checks.filter(({ id }) => check.includes(id));
  const { isJson, timeoutMs } = sharedOptionsOf(command);
  // Exit explicitly on a signal, so that the exit handlers stop the child processes.
  for (const signal of endingSignals)
    process.once(signal, () => void exitAfterFlush(exitCodeOfSignal(signal)));
  const server = await startPrivateServer({ binary: configurationFor(command).value('natsServer') });
  const ports = await openNatsPorts({
    servers: server.url,
    fleet: 'trial',
    role: 'leader',
    id: 'trial',
    log: silentLog,
  });
  const options = {
    bus: ports.plain.bus,
    url: server.url,
    command: words,
    // The scripted leader has no keys.
    env: { ...process.env, CONCLAVE_ENCRYPTION_KEYS: undefined, CONCLAVE_ENCRYPTION_KEYS_FILE: undefined },
    patienceMs: timeoutMs,
  };
  let [tried, broken, skipped] = [0, 0, 0];
  for await (const result of runChecks(chosen, options)) {
    tried += 1;
    if (result.problem !== null) broken += 1;
    if (result.skipped !== undefined) skipped += 1;
    printItem(isJson, result, () => textOf(result));
  }
  await ports.close();
  await server.stop();
  if (broken > 0) process.exitCode = exitCodes.failed;
  if (isJson) return;
  if (tried < chosen.length) remark('the agent sent no messages, so the other checks were skipped');
  else if (broken > 0) remark(`${broken} of ${tried - skipped} checks failed`);
  else remark(skipped === tried ? 'no check applies to this agent' : 'all checks passed');
}

/** Number of recent messages shown for a failed check. */
const MESSAGES_SHOWN = 16;
const WIDTH = 160;

function textOf({ id, rule, problem, skipped, messages, lastWords }: Result): Printable {
  const name = id.padEnd(4);
  if (skipped !== undefined) return compose`${name}${colors.dim('skipped')} ${skipped}`;
  if (problem === null) return compose`${name}${colors.green('ok')}      ${rule}`;
  return [
    compose`${name}${colors.red('broken')}  ${rule}`,
    `    ${problem}`,
    ...withoutSeries(messages).slice(-MESSAGES_SHOWN).map(lineOf),
    ...lastWords.map((line) => `    | ${line}`),
  ];
}

/** Keeps only the last of consecutive heartbeats. */
function withoutSeries(messages: readonly ShownMessage[]): readonly ShownMessage[] {
  return messages.filter(({ what }, i) => what !== 'heartbeat' || messages[i + 1]?.what !== 'heartbeat');
}

function lineOf({ at, from, what, value }: ShownMessage): string {
  const seconds = (at / 1_000).toFixed(3).padStart(8);
  const json = clipped(JSON.stringify(value), WIDTH);
  return `    ${seconds}  ${from === 'agent' ? '←' : '→'} ${what}  ${json}`;
}
