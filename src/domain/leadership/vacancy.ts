/** How exact the time without a leader before a term is. It counts from the last sign of the old leader. */

/**
 * By the cause of an election: far more than a standby that watches the leader needs with the default settings. After a longer time,
 * probably none was watching, and the last sign of an idle leader may have come long before its death.
 */
const WATCHED_MS_MAX: Readonly<Record<string, number>> = { 'leader.gone': 1_500, 'leader.silent': 6_000 };

/** Whether the leader may have lived through much of that time. */
export function isVacancyAtMost(cause: string | null, vacancyMs: number): boolean {
  return vacancyMs > (WATCHED_MS_MAX[cause ?? ''] ?? Infinity);
}
