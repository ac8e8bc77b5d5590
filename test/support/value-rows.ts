/** Parses the tables of test/support/value-rows.md: the input, what arrives, and optionally the encoded bytes. */
import { codeIn, tableRows, textOf } from './docs.ts';

/** `bytes` is hex, and may be empty. */
type Row = readonly [given: string, arrives: string, bytes: string];

export function valueRows(heading: string): Row[] {
  const part = textOf('test/support/value-rows.md').split(`## ${heading}\n`)[1]?.split('\n## ')[0] ?? '';
  const rows = tableRows(part).map(([given = '', ...more]): Row => {
    const [arrives = '', bytes] = more.reverse();
    return [codeIn(given) ?? given, codeIn(arrives) ?? arrives, codeIn(bytes) ?? ''];
  });
  if (rows.length === 0) throw new Error(`test/support/value-rows.md has no table under ${heading}`);
  return rows;
}

/** The reason for the refusal, or null if the value arrives. */
export function refusalIn(arrives: string): string | null {
  return /^refused: (.*)$/.exec(arrives)?.[1]?.replaceAll('`', '') ?? null;
}
