/** Prints a task's output: values on standard output, and the log, gaps and restarts on standard error. */
import type { OutputPiece } from '../../index.ts';
import { colors, textBlock, type Printable } from './styled.ts';
import { printItem, printPart, remark, screenSize } from './terminal.ts';

/** Strings are joined, as the tokens of a model need. With --json, every piece is a line on standard output. Returns their number. */
export async function printOutput(pieces: AsyncIterable<OutputPiece>, isJson: boolean): Promise<number> {
  let count = 0;
  let isLineOpen = false;
  const endLine = (): void => {
    if (isLineOpen) printPart(textBlock('\n'));
    isLineOpen = false;
  };
  try {
    for await (const piece of pieces) {
      count += 1;
      if (isJson) printItem(true, piece, () => []);
      else if (piece.kind === 'log' && piece.isRepeat === true) continue;
      else if (piece.kind !== 'value') {
        // In a file or pipe, a log line must not break the text.
        if (piece.kind !== 'log' || screenSize() !== null) endLine();
        remark(noteOf(piece));
      } else if (typeof piece.value !== 'string') {
        endLine();
        printPart(textBlock(`${JSON.stringify(piece.value)}\n`));
      } else if (piece.value !== '') {
        printPart(textBlock(piece.value));
        isLineOpen = !piece.value.endsWith('\n');
      }
    }
  } finally {
    endLine();
  }
  return count;
}

function noteOf(piece: Exclude<OutputPiece, { kind: 'value' }>): Printable {
  const ofTask = piece.task === undefined ? '' : ` of task ${piece.task}`;
  switch (piece.kind) {
    case 'log': {
      const fields = piece.fields === undefined ? '' : ` ${JSON.stringify(piece.fields)}`;
      // The prefix keeps a log line from imitating a message of the command.
      return `${piece.text}${fields}`.split('\n').map((line) => colors.dim(`log: ${line}`));
    }
    case 'gap': {
      const { attempt, from, to, reason } = piece;
      const what =
        to === null ? 'output may be' : from === to ? `piece ${to} is` : `pieces ${from} to ${to} are`;
      return colors.yellow(`gap: ${what} missing from attempt ${attempt}${ofTask}: ${reason}`);
    }
    case 'restart': {
      const since = piece.kept === 0 ? 'start' : 'last saved step';
      return colors.yellow(
        `restart: the output since the ${since} of attempt ${piece.attempt}${ofTask} is withdrawn`,
      );
    }
  }
}
