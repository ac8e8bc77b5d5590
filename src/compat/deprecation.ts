/** Deprecation warnings. Each is logged once in a process, however often its bridge is used. */

export interface WarningLog {
  warn(fields: object, message: string): void;
}

const warned = new Set<string>();

/** `name` identifies what is deprecated, and is logged as the field `deprecated`. */
export function warnOnce(log: WarningLog, name: string, message: string): void {
  if (warned.has(name)) return;
  warned.add(name);
  log.warn({ deprecated: name }, message);
}
