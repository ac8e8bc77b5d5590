/** A module hook that turns types into blanks, so that every line and column stays where it is. */
import { readFileSync } from 'node:fs';
import { transformSync } from '@swc/wasm-typescript';

export function load(url, context, next) {
  if (!url.endsWith('.ts')) return next(url, context);
  const { code } = transformSync(readFileSync(new URL(url), 'utf8'), { mode: 'strip-only', filename: url });
  return { format: 'module', source: code, shortCircuit: true };
}
