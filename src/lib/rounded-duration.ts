/**
 * Rounds a duration to two significant digits: in steps of 1 from 10 to 20, of 2 up to 50, and of 5 up to 100. That changes it by at
 * most 5 %, and round ones such as 200 ms stay exact. The counts of calls store the results, so a change needs a new ledger format.
 */
export function roundedDuration(ms: number): number {
  if (ms < 20) return Math.max(0, Math.round(ms));
  let unit = 1;
  while (ms >= 100 * unit) unit *= 10;
  const step = unit * (ms < 20 * unit ? 1 : ms < 50 * unit ? 2 : 5);
  return Math.round(ms / step) * step;
}
