/** `conclave completion`: prints a shell completion script. */
import { Argument, type Command } from 'commander';
import { commandWords } from '../completion/completion-words.ts';
import { scripts, shells, type Shell } from '../completion/completion-scripts.ts';
import { oneOf } from '../input/values.ts';
import { printExact } from '../output/terminal.ts';

export function addCompletion(program: Command): void {
  const shell = new Argument('<shell>', shells.join(', ')).argParser(oneOf('shell', shells));
  program
    .command('completion')
    .description('print a shell completion script')
    .addArgument(shell)
    .action((chosen: Shell) => printExact(scripts[chosen](commandWords(program))));
}
