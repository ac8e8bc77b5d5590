/** Splits the `key=value` pairs of a variable. A comma separates pairs only where a key follows it. */

const key = /^\s*[^\s,='"]+=/;

export function splitPairs(text: string): readonly string[] {
  return text.replace(/,\s*$/, '').split(/[,\n](?=\s*[^\s,=]+\s*=)/);
}

/**
 * For `type=program arguments`, where an argument such as `a=1,b=2` can look like the next pair. Where both readings are
 * plausible, the comma starts a type.
 */
export function splitPrograms(text: string): readonly string[] {
  const pairs: string[] = [];
  let start = 0;
  for (const { 0: token, index } of text.matchAll(/'[^']*'|"(?:\\.|[^"\\])*"|\\.|[,\n]/gs)) {
    const rest = text.slice(index + 1);
    if ((token !== ',' && token !== '\n') || !key.test(rest)) continue;
    if (token === ',' && isInsideArgument(text.slice(start, index), rest)) continue;
    pairs.push(text.slice(start, index));
    start = index + 1;
  }
  return [...pairs, text.slice(start)];
}

function isInsideArgument(before: string, after: string): boolean {
  const [, ...args] = before.trimStart().split(/\s+/);
  const [nextKey = ''] = after.split('=', 1);
  const program = after.slice(nextKey.length + 1);
  if (args.length === 0 || /^\s/.test(after) || /^["']?\.{0,2}\//.test(program)) return false;
  // No program is named by a number.
  return /^-?[\d.]*(?:[\s,]|$)/.test(program);
}
