/** Checks the command's error output: one line with advice, the same as JSON, and an exit code. */
import { expect } from 'vitest';
import { conclave } from './command.ts';

export const agentWords = ['agent', '--id', 'ada', '--run', 'x=true'];

/** A command's input and its expected error. */
export interface Case {
  readonly words: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly says: readonly (string | RegExp)[];
  readonly exitCode: number;
  /** Further words for the second command, which has `--json` and runs at the same time. */
  readonly withJson?: readonly string[];
}

export async function expectAnswer({ words, env, says, exitCode, withJson = [] }: Case): Promise<void> {
  const dependencies = env === undefined ? {} : { env };
  const [ended, asJson] = await Promise.all([
    conclave(words, dependencies),
    conclave([...words, ...withJson, '--json'], dependencies),
  ]);
  // An agent reports after 5 s that it is waiting, and the library logs why.
  expect(ended.stderr).toMatch(
    /^(ada is still waiting to join [^\n]+\n|\[[^\n]+waiting to join[^\n]+\n)*conclave: [^\n]+\n$/,
  );
  for (const each of says)
    expect(ended.stderr).toMatch(each instanceof RegExp ? each : new RegExp(RegExp.escape(each)));
  expect(ended.exitCode).toBe(exitCode);
  expect(ended.stdout).toBe('');
  expect(asJson.exitCode).toBe(exitCode);
  const document = asJson.stderr.trim().split('\n').at(-1) ?? '';
  expect(JSON.parse(document)).toMatchObject({
    error: { code: expect.stringMatching(/^[A-Z_]+$/), message: expect.any(String) },
  });
}
