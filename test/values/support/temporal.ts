/** A value of each class of Temporal. */

export const texts = {
  Instant: '2020-01-01T00:00:00.123456789Z',
  ZonedDateTime: '2020-10-25T02:30:00+01:00[Europe/Berlin]',
  PlainDateTime: '2020-01-01T12:00:00',
  PlainDate: '2020-02-29',
  PlainTime: '12:30:00',
  PlainYearMonth: '2020-02',
  PlainMonthDay: '02-29',
  Duration: '-P1M2DT90M1.5S',
};

export const valuesOf = (Temporal) =>
  Object.fromEntries(Object.entries(texts).map(([name, text]) => [name, Temporal[name].from(text)]));

/** Equals `texts` if each value has its class in this namespace. */
export const textsOf = (Temporal, values) =>
  Object.fromEntries(
    Object.keys(texts).map((name) => [
      name,
      values[name] instanceof Temporal[name] && values[name].toString(),
    ]),
  );
