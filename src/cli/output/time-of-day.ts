/** `18:36:05+01:00` or `17:36:05Z`, in the zone of this process. It does not load `Intl`, so it is cheap enough for a log. */
export function timeOfDayText(at: number): string {
  const [, time = '', hours = '', minutes = ''] =
    /^(\S+) GMT([+-]\d\d)(\d\d)/.exec(new Date(at).toTimeString()) ?? [];
  return hours + minutes === '+0000' ? `${time}Z` : `${time}${hours}:${minutes}`;
}
