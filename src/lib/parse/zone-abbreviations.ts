/** Abbreviations that people type for time zones. `Intl` accepts some of them with a surprising meaning: `BST` is Bangladesh, and `EST` has no summer time. */

/** The zones that each may mean, the most likely first. Abbreviations that `Intl` reads as people expect are not listed. */
const meanings: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries({
    ACT: ['America/Rio_Branco', 'Australia/Sydney', 'Australia/Darwin'],
    ART: ['America/Argentina/Buenos_Aires', 'Africa/Cairo'],
    AST: ['America/Halifax', 'America/Puerto_Rico', 'Asia/Riyadh', 'America/Anchorage'],
    BST: ['Europe/London', 'Asia/Dhaka'],
    CST: ['America/Chicago', 'Asia/Shanghai', 'America/Havana'],
    ECT: ['America/Guayaquil', 'Europe/Paris'],
    EST: ['America/New_York', 'America/Panama'],
    IST: ['Asia/Kolkata', 'Europe/Dublin', 'Asia/Jerusalem'],
    MIT: ['Pacific/Marquesas', 'Pacific/Apia'],
    MST: ['America/Denver', 'America/Phoenix'],
    NST: ['America/St_Johns', 'Pacific/Auckland'],
    PST: ['America/Los_Angeles', 'Asia/Manila'],
    SST: ['Pacific/Pago_Pago', 'Asia/Singapore', 'Pacific/Guadalcanal'],
    // `Intl` refuses these.
    AEDT: ['Australia/Sydney'],
    AEST: ['Australia/Sydney', 'Australia/Brisbane'],
    CDT: ['America/Chicago', 'America/Havana'],
    CEST: ['Europe/Berlin', 'Europe/Paris'],
    EDT: ['America/New_York'],
    MDT: ['America/Denver'],
    PDT: ['America/Los_Angeles'],
  }),
);

/** Completes a sentence that starts with the name of the field. Null if the text is not such an abbreviation. */
export function abbreviationProblem(zone: string): string | null {
  const likely = meanings.get(zone.toUpperCase());
  if (likely === undefined) return null;
  return `must be an IANA name, not the abbreviation ${zone}: use ${likely.join(' or ')}`;
}

/** Why the zone of a stored schedule may not be the intended one, or null. */
export function zoneWarning(zone: string): string | null {
  const likely = meanings.get(zone.toUpperCase());
  if (likely === undefined) return null;
  return `the time zone ${zone} is ambiguous and is read as ${readingOf(zone)}: set ${likely.join(' or ')} instead`;
}

function readingOf(timeZone: string): string {
  try {
    return new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone;
  } catch {
    return 'no zone';
  }
}
