/** The values that were put into the store of 0.7.0. */

export const RUNS = 150;
export const CALLS = 120;
/** The failed tasks of the fleet `full`, which had capacity for only 100 of their hooks. */
export const FAILURES = 106;

export function smallRun(types, n) {
  return types.small.task(n, {
    name: `small-${n}`,
    tags: [`shelf:${n % 10}`],
    group: `tenant:${n % 2}`,
    ...(n % 2 === 1 ? { idempotencyKey: `run ${n}` } : { once: true }),
  });
}

/** Arrays with fields, binary data and a lone surrogate. */
export function arrays(when) {
  return {
    rows: Object.assign([{ when }], { count: 7, big: 2n, columns: [{}] }),
    match: /(?<year>\d+)(?<none>x)?/.exec('in 1970'),
    floats: Float32Array.of(0.5),
    raw: Uint8Array.of(7).buffer,
    cut: '👋'.slice(0, 1),
  };
}

/** The parts of `arrays` that must survive storage. */
export function arraysShown({ rows, match, floats, raw, cut }) {
  return [rows[0].when, rows.count, rows.big, match.index, { ...match.groups }, floats, raw, cut];
}
