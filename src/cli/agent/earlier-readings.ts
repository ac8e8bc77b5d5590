/** Warnings for `--run` lines and for `CONCLAVE_AGENT_RUN` that release 0.2.0 read differently. None quotes a line, which may hold a secret. */
import { isIdName } from '../../lib/parse/name.ts';

const SHELL = /(?:^|\/)(?:a|ba|da|k|z)?sh$/;

/** `words`: how the line is split today. Returns null if 0.2.0 split it in the same way, or could not run it. */
export function lineWarning(line: string, words: readonly string[]): string | null {
  const earlier = wordsIn020(line);
  const at = Array.from({ length: Math.max(words.length, earlier.length) }).findIndex(
    (_, i) => words[i] !== earlier[i],
  );
  if (at < 0 || isTornScript(earlier, at)) return null;
  return (
    `${at === 0 ? 'the name' : `argument ${at}`} of the program is read as a shell would, which removes quotes and backslashes; ` +
    'release 0.2.0 passed them on. To pass them on, put the word in single quotes. ' +
    "A line of the form sh -c '…' gets no warning"
  );
}

/** Only spaces separated words, and a backslash escaped only a space. */
function wordsIn020(line: string): string[] {
  return line
    .trim()
    .replaceAll(/ +/g, ' ')
    .split(/(?<!\\) /)
    .map((word) => word.replaceAll('\\ ', ' '));
}

/** The script of `sh -c '…'` was cut at its first space, and a shell refuses the unclosed quote. */
function isTornScript(words: readonly string[], at: number): boolean {
  const [shell = '', flag = '', script = ''] = [words[0], words[at - 1], words[at]];
  const quote = /^["']/.exec(script)?.[0];
  if (quote === undefined || !SHELL.test(shell) || !/^-[a-z]*c$/.test(flag)) return false;
  return script.split(quote).length % 2 === 0;
}

/** `programs`: how the variable is split today. Returns null if 0.2.0, which split it at every comma, found the same or refused it. */
export function variableWarning(text: string, programs: Readonly<Record<string, string>>): string | null {
  const pairs = text.split(',').map((each) => /^([^=]+)=(.+)$/s.exec(each.trim())?.slice(1) ?? ['', '']);
  if (!pairs.every(([type = '']) => type === '*' || isIdName(type))) return null;
  const earlier = new Map(pairs.map(([type = '', line]) => [type, line]));
  const types = [...new Set([...earlier.keys(), ...Object.keys(programs)])];
  const changed = types.filter((type) => earlier.get(type) !== programs[type]);
  if (changed.length === 0) return null;
  return (
    `CONCLAVE_AGENT_RUN names programs for ${Object.keys(programs).join(', ')}; release 0.2.0 started a task type at every comma, ` +
    'and read it differently. To start a type, put a space after a comma outside quotes. The option --run gets no warning'
  );
}
