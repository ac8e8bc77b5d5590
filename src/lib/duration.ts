/** Formats a duration for display: `350 ms`, `12.5 s`, `3 min`, `2 h`, `4 d`. */
export function duration(ms: number): string {
  if (ms < 1_000) return `${Math.max(0, Math.round(ms))} ms`;
  if (ms < 60_000) return `${Number((ms / 1_000).toFixed(1))} s`;
  if (ms < 3_600_000) return `${Math.floor(ms / 60_000)} min`;
  if (ms < 86_400_000) return `${Math.floor(ms / 3_600_000)} h`;
  return `${Math.floor(ms / 86_400_000)} d`;
}

const units = [
  [86_400_000, 'd'],
  [3_600_000, 'h'],
  [60_000, 'min'],
] as const;

/** Formats a duration that somebody has set, without rounding it: `1 h 30 min`, `1 min 2.5 s`. */
export function fullDuration(ms: number): string {
  if (ms < 1_000) return duration(ms);
  const parts: string[] = [];
  let rest = Math.round(ms);
  for (const [size, unit] of units) {
    if (rest >= size) parts.push(`${Math.floor(rest / size)} ${unit}`);
    rest %= size;
  }
  return [...parts, ...(rest === 0 ? [] : [`${rest / 1_000} s`])].join(' ');
}

/** The longest duration that a fleet accepts. */
export const YEAR_MS = 31_536_000_000;

export const MINUTE_MS = 60_000;
export const HOUR_MS = 3_600_000;
export const DAY_MS = 86_400_000;
