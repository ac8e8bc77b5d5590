/**
 * Returns state shared, through `globalThis`, by all copies of this package in the process. Hot reload and duplicate dependencies
 * both load several copies. Their versions may differ, so a shared value whose shape changes needs a new name.
 */
export function processWide<T extends object>(name: string, make: () => T): T {
  const all = globalThis as unknown as Record<symbol, T | undefined>;
  return (all[Symbol.for(`conclave.${name}`)] ??= make());
}
