/** The values that were put into the store of 0.8.0. */
import { YEAR_MS } from './store-0-4-values.mjs';

export const SEATS = ['dns', 'edr', 'intel'];
/** The key of a request with this payload has a checksum in place of a digest. */
export const LONG_PAYLOAD = 'long '.repeat(4_000);

/** `answers` says how each seat answered while the store was made. */
export const panel = (answers, more) => ({
  type: 'verdict',
  data: answers.split(' '),
  panel: SEATS,
  choices: ['isolate', 'watch'],
  timeoutMs: YEAR_MS,
  ...more,
});

const textsByClass = {
  Instant: '2020-01-02T03:04:05.000000006Z',
  ZonedDateTime: '2020-10-25T02:30:00+01:00[Europe/Berlin]',
  PlainDateTime: '2020-01-02T03:04:05',
  PlainDate: '2020-02-29',
  PlainTime: '03:04:05',
  PlainYearMonth: '2020-02',
  PlainMonthDay: '02-29',
};

export const times = (when) => ({
  when,
  all: Object.entries(textsByClass).map(([name, text]) => Temporal[name].from(text)),
  spans: new Map([['a', Temporal.Duration.from({ days: 1, milliseconds: 1_500 })]]),
});

export const timesShown = ({ when, all, spans }) =>
  [when, ...all.map((each) => `${each[Symbol.toStringTag]} ${each}`), spans.get('a').milliseconds].join();
