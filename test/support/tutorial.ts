/**
 * Reads a page of the manual as the steps that its reader takes. The conventions:
 *
 * - A code block is a whole file. The paragraph before it names it: "Save this as `hello.mts`". After "Add this to `hello.mts`, above
 *   `await`", it is inserted before that text instead.
 * - A block in `sh` is run with bash. If its last line ends with `# keeps running`, it runs beside the later steps, until a
 *   paragraph begins with "Press Ctrl-C".
 * - A block in `text` is the standard output of the last block in `sh`. `…` stands for any text within a line, or alone on its line
 *   for any lines. `TASK`, `PROPOSAL` and `PID` stand for one word, which replaces them in later commands.
 * - After "The service prints:", such a block is what `node --watch` has printed since the last one.
 */
export type TutorialStep =
  | { readonly kind: 'save'; readonly file: string; readonly text: string }
  | { readonly kind: 'run'; readonly script: string; readonly keepsRunning: boolean; output?: string }
  | { readonly kind: 'insert'; readonly file: string; readonly text: string; readonly above: string }
  | { readonly kind: 'look'; readonly output: string }
  | { readonly kind: 'interrupt' };

const placeholders = /\b(?:TASK|PROPOSAL|PID)\b/g;

export function stepsOf(page: string): TutorialStep[] {
  const steps: TutorialStep[] = [];
  for (const [, prose = '', language, text = ''] of page.matchAll(/([\s\S]*?)^```(\w*)\n([\s\S]*?)^```$/gm)) {
    if (/\n\nPress Ctrl-C/.test(prose)) steps.push({ kind: 'interrupt' });
    const last = steps.at(-1);
    // A paragraph may be wrapped at any space.
    const paragraph = (prose.trimEnd().split('\n\n').at(-1) ?? '').replaceAll('\n', ' ');
    const [, edited, above = ''] = /Add this to `(.+?)`, above `(.+?)`:$/.exec(paragraph) ?? [];
    if (edited !== undefined) steps.push({ kind: 'insert', file: edited, text, above });
    else if (paragraph.endsWith('The service prints:')) steps.push({ kind: 'look', output: text });
    else if (language === 'sh')
      steps.push({ kind: 'run', script: text, keepsRunning: text.endsWith('# keeps running\n') });
    else if (language === 'text' || language === '') {
      if (last?.kind !== 'run' || last.output !== undefined) throw new Error(`no command prints:\n${text}`);
      last.output = text;
    } else {
      const [, file] = /\bas `([\w.-]+\.\w+)`/.exec(paragraph) ?? [];
      if (file === undefined) throw new Error(`the page does not say where to save:\n${text}`);
      steps.push({ kind: 'save', file, text });
    }
  }
  return steps;
}

/** Matches what a command prints, with a named group for each placeholder. Runs of spaces may differ, as columns do. */
export function outputPattern(output: string): RegExp {
  const seen = new Set<string>();
  const source = output
    .replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`)
    .replaceAll(/ +/g, ' +')
    .replaceAll(/^…\n/gm, String.raw`(?:.*\n)*?`)
    .replaceAll('…', '.*')
    .replaceAll(placeholders, (name) => {
      if (seen.has(name)) return String.raw`\k<${name}>`;
      seen.add(name);
      return String.raw`(?<${name}>\w+)`;
    });
  return new RegExp(`^${source}$`);
}

export function withValues(script: string, values: Readonly<Record<string, string>>): string {
  return script.replaceAll(placeholders, (name) => {
    const value = values[name];
    if (value === undefined) throw new Error(`no command has printed ${name}`);
    return value;
  });
}
