/** The result of one check of `conclave doctor`. */

export const verdicts = ['ok', 'unknown', 'warning', 'error'] as const;
export type Severity = (typeof verdicts)[number];

export interface Finding {
  /** The check's stable name, a word or two. */
  readonly check: string;
  readonly verdict: Severity;
  readonly found: string;
  /** What to do. Null if and only if the verdict is `ok`. */
  readonly advice: string | null;
}

export function ok(check: string, found: string): Finding {
  return { check, verdict: 'ok', found, advice: null };
}

export function unknown(check: string, found: string, advice: string): Finding {
  return { check, verdict: 'unknown', found, advice };
}

export function warning(check: string, found: string, advice: string): Finding {
  return { check, verdict: 'warning', found, advice };
}

export function error(check: string, found: string, advice: string): Finding {
  return { check, verdict: 'error', found, advice };
}

/** The most severe verdict. `unknown` ranks below `warning`, since it is not a fault. */
export function worstOf(findings: readonly Finding[]): Severity {
  return verdicts.findLast((each) => findings.some(({ verdict }) => verdict === each)) ?? 'ok';
}

/** The advice after `NO_KEY`, which is no sign of damage. */
export const GIVE_KEYS = "pass the fleet's encryptionKeys to this command";
