/** Prints failures as one line on standard error, never as a stack trace. */
import { CommanderError } from 'commander';
import { problemOf } from '../../domain/model/errors.ts';
import { exitCodeOf, exitCodes, type ExitCode } from '../exit-codes.ts';
import { plainLine } from './plain-text.ts';

/** Prints the failure and returns its exit code. */
export function reportFailure(error: unknown, isJson: boolean): ExitCode {
  // Commander also throws for --help and --version, and has already printed its output or error.
  if (error instanceof CommanderError) return error.exitCode === 0 ? exitCodes.ok : exitCodes.badInput;
  const problem = problemOf(error);
  process.stderr.write(isJson ? `${JSON.stringify({ error: problem })}\n` : `${sentence(problem.message)}\n`);
  return exitCodeOf[problem.code];
}

/** Prints a usage error from commander in Conclave's format. */
export function reportUsage(text: string, isJson: boolean): void {
  const message = text
    .replace(/^error: /, '')
    .trim()
    .replaceAll(/\s*\n\s*/g, ' ');
  process.stderr.write(
    isJson ? `${JSON.stringify({ error: { code: 'INVALID', message } })}\n` : `${sentence(message)}\n`,
  );
}

function sentence(message: string): string {
  return plainLine(`conclave: ${message}`, false);
}
