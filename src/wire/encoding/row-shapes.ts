/**
 * Builds decoded rows. V8 creates an object from a literal several times faster than field by field, and smaller, so the rows of a
 * plain task's life, of a step and of a call each have one. Any other row is built field by field. `test/unit/wire/row-shapes.test.ts`
 * fails if a literal no longer matches what a fleet sends.
 */

type Row = Record<string, unknown>;
/** Takes the values in the order of the row's field names. */
type RowBuilder = (values: readonly unknown[]) => Row;

const literals: readonly RowBuilder[] = [
  // A task as a client submits it.
  (v) => ({ type: v[0], payload: v[1] }),
  // `task.submitted`, and its task.
  (v) => ({ type: v[0], task: v[1] }),
  (v) => ({ type: v[0], task: v[1], ownOptions: v[2] }),
  (v) => ({
    id: v[0],
    type: v[1],
    payload: v[2],
    priority: v[3],
    requiredCapabilities: v[4],
    target: v[5],
    maxRetries: v[6],
    runTimeoutMs: v[7],
    notBefore: v[8],
    proposal: v[9],
  }),
  // `task.assigned`, and the assignment.
  (v) => ({ type: v[0], id: v[1], agent: v[2], attempt: v[3] }),
  (v) => ({
    id: v[0],
    attempt: v[1],
    fencingToken: v[2],
    attemptToken: v[3],
    type: v[4],
    payload: v[5],
    target: v[6],
    priority: v[7],
  }),
  (v) => ({
    id: v[0],
    attempt: v[1],
    fencingToken: v[2],
    attemptToken: v[3],
    type: v[4],
    payload: v[5],
    target: v[6],
    priority: v[7],
    needsDefaults: v[8],
  }),
  // The report, `task.completed`, and the outcome.
  (v) => ({ kind: v[0], id: v[1], attempt: v[2], result: v[3] }),
  (v) => ({ type: v[0], id: v[1], attempt: v[2], result: v[3] }),
  (v) => ({ id: v[0], status: v[1], result: v[2], agent: v[3], attempt: v[4] }),
  // The report of a plain step, and `task.saved` with its value.
  (v) => ({ kind: v[0], id: v[1], attempt: v[2], commit: v[3], changes: v[4] }),
  (v) => ({ type: v[0], id: v[1], attempt: v[2], commit: v[3], values: v[4] }),
  (v) => ({ name: v[0], kind: v[1], value: v[2], ms: v[3], to: v[4] }),
  // A call as a client sends it, then `task.messaged`, and the task that it would start.
  (v) => ({ ticket: v[0], type: v[1], name: v[2], message: v[3], orStart: v[4] }),
  (v) => ({
    type: v[0],
    id: v[1],
    number: v[2],
    messageType: v[3],
    data: v[4],
    start: v[5],
    request: v[6],
    keySalt: v[7],
  }),
  (v) => ({
    digest: v[0],
    type: v[1],
    payload: v[2],
    priority: v[3],
    requiredCapabilities: v[4],
    target: v[5],
    maxRetries: v[6],
    runTimeoutMs: v[7],
    delayMs: v[8],
    idempotencyKey: v[9],
    approval: v[10],
    options: v[11],
  }),
  // `task.woken`, `task.saved` with its value, and `task.suspended`.
  (v) => ({ type: v[0], id: v[1], cause: v[2] }),
  (v) => ({
    type: v[0],
    id: v[1],
    attempt: v[2],
    values: v[3],
    read: v[4],
    answers: v[5],
    calls: v[6],
    states: v[7],
    moves: v[8],
  }),
  (v) => ({ name: v[0], kind: v[1], value: v[2] }),
  (v) => ({ type: v[0], id: v[1], attempt: v[2], wake: v[3], note: v[4] }),
  (v) => ({ type: v[0], id: v[1], attempt: v[2], wake: v[3], waits: v[4] }),
  // The assignment of a resident actor with its call, the report, and the answer and duration in `task.saved`.
  (v) => ({
    id: v[0],
    attempt: v[1],
    fencingToken: v[2],
    attemptToken: v[3],
    previousToken: v[4],
    at: v[5],
    shown: v[6],
    messages: v[7],
    charts: v[8],
    isStarted: v[9],
  }),
  (v) => ({ kind: v[0], number: v[1], at: v[2], type: v[3], data: v[4], isRequest: v[5], keySalt: v[6] }),
  (v) => ({ kind: v[0], id: v[1], attempt: v[2], changes: v[3], wake: v[4] }),
  (v) => ({ number: v[0], value: v[1] }),
  (v) => ({ number: v[0], tookMs: v[1] }),
];

export const rowShapes = literals.map((build) => ({ build, names: Object.keys(build([])) }));

export function rowBuilder(names: readonly string[]): RowBuilder {
  const shape = rowShapes.find(
    (each) => each.names.length === names.length && each.names.every((name, i) => name === names[i]),
  );
  return shape?.build ?? ((values) => fieldByField(names, values));
}

function fieldByField(names: readonly string[], values: readonly unknown[]): Row {
  const row: Row = {};
  for (let i = 0; i < names.length; i += 1) row[names[i] as string] = values[i];
  return row;
}
