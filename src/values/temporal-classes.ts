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

export type TemporalTag = `Temporal.${keyof TemporalNamespace}`;

const tags = new Set<unknown>(temporalClasses.map((name) => `Temporal.${name}`));

/** Takes an object's `toStringTag`. */
export function isTemporalTag(tag: unknown): tag is TemporalTag {
  return tags.has(tag);
}
