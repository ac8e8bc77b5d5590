/** `RetryLater` for `--run` programs: a line such as `retry-later 30s type:ask` on standard error, then exit code 75. */
import { parsedOrThrow } from '../../domain/base/parsed.ts';
import { parseDuration } from '../../lib/parse/duration.ts';
import { RetryLater } from '../../runtime/agent/retry-later.ts';

/** EX_TEMPFAIL from sysexits.h. */
const EXIT_RETRY_LATER = 75;
const RETRY_LATER_LINE = /^retry-later +(.+?)(?: +(\S+:\S+))? *$/;

/** Throws `RetryLater` if the program asked for it, or `INVALID` if the line has no valid duration. */
export function throwIfDeferred(exitCode: number, lastLines: readonly string[]): void {
  if (exitCode !== EXIT_RETRY_LATER) return;
  const [, after, pause] = lastLines.map((line) => RETRY_LATER_LINE.exec(line)).findLast(Boolean) ?? [];
  if (after === undefined) return;
  const afterMs = parsedOrThrow('retry-later', parseDuration(after, { min: -Infinity, isFractional: true }));
  throw new RetryLater({ afterMs, pause });
}
