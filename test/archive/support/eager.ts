/** Settings for simulated or real agents: every record is archived as soon as it may be. */
export const eager = { archivesEagerly: 1 };

/** Every idle task becomes a cold row as soon as it may. */
export const eagerlyCold = { coolsEagerly: 1 };

/** Which runs of the long checks archive everything at once. `ARCHIVE=eager` chooses all, and `ARCHIVE=default` none. */
export function isEagerRun(byDefault: boolean): boolean {
  const wanted = process.env['ARCHIVE'] ?? '';
  if (!['', 'eager', 'default'].includes(wanted))
    throw new Error(`ARCHIVE must be eager or default, not ${wanted}`);
  return wanted === '' ? byDefault : wanted === 'eager';
}

/** Four of thirteen seeds. No other choice of a seed has that period, so the archive meets them all. */
export function isEagerSeed(seed: number): boolean {
  return isEagerRun([1, 6, 9, 11].includes(seed % 13));
}
