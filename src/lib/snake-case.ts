/** `maxRetries` becomes `max_retries`. */
export function snakeCase(name: string): string {
  return name.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}

/** `maxRetries` becomes `max-retries`, as in a flag. */
export function kebabCase(name: string): string {
  return snakeCase(name).replaceAll('_', '-');
}

/** The inverse of `snakeCase`. */
export function camelCase(name: string): string {
  return name.replaceAll(/_([a-z])/g, (_, letter: string) => letter.toUpperCase());
}

/** A shallow copy with each key renamed. */
export function renameKeys<T>(
  record: Readonly<Record<string, T>>,
  rename: (key: string) => string,
): Record<string, T> {
  return Object.fromEntries(Object.entries(record).map(([key, value]) => [rename(key), value]));
}
