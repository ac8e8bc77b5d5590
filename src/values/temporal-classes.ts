/** The classes of Temporal, for code that must know them without loading the code for marks. */

export const temporalClasses = [
  'Instant',
  'ZonedDateTime',
  'PlainDateTime',
  'PlainDate',
  'PlainTime',
  'PlainYearMonth',
  'PlainMonthDay',
  'Duration',
] as const;

/** What is used of `Temporal`, whether it is the platform's or a polyfill's. */
export type TemporalNamespace = Readonly<
  Record<(typeof temporalClasses)[number], { from(text: string, options?: object): unknown }>
>;

export type TemporalOption = TemporalNamespace | undefined;

/** Whether a type with this option `temporal` keeps Temporal's classes. */
export type HasTemporal<Option> = [Option] extends [undefined] ? false : true;

const tags = new Set<unknown>(temporalClasses.map((name) => `Temporal.${name}`));

/** Takes an object's `toStringTag`. */
export function isTemporalTag(tag: unknown): tag is `Temporal.${keyof TemporalNamespace}` {
  return tags.has(tag);
}

/** Completes a sentence about the value that holds it. */
export function lossOfTemporal(tag: string): string {
  return `holds a ${tag}, which comes back as a string; convert it with from(), or give a type with exact values the option temporal: Temporal`;
}
