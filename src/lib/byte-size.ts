/** Sizes for people. */
const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

/** `512 B`, `1.5 KiB`, `96 MiB` */
export function byteSize(bytes: number): string {
  const power = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const value = bytes / 1_024 ** power;
  return `${Number(value.toFixed(value < 100 ? 1 : 0))} ${units[power] ?? ''}`;
}
