/** Follows the ledger for what handlers cannot see: stored records, children and messages, refusals, and how each task ends. */
import type { LedgerEvent, TaskError } from '../../../src/domain/base/events.ts';
import { DEFAULT_FLEET } from '../../../src/sdk/options/defaults.ts';
import { recordOf } from '../../../src/wire/encoding/entry.ts';
import { THROWN, type Payload, type Setting } from './handlers.ts';
import type { Run } from './run.ts';

const parsed = (value: unknown): unknown => JSON.parse(value as string);

/** JSON without its quotes, and without the fields that only make a line long. */
function textOf(record: object): string {
  const shown = (key: string, field: unknown) => (['id', 'stack', 'type'].includes(key) ? undefined : field);
  return JSON.stringify(record, shown).replaceAll(/\\*"/g, '');
}

/** Resolves when `count` tasks have ended without a successor. */
export function watchLedger({ simulation, runs }: Setting, count: number): Promise<void> {
  const byId = new Map<string, Run>();
  const noteEffect = ({ run: index, effect: text }: Payload): void => {
    if (text === undefined) return;
    const run = runs[index]!;
    run.happen({ text, facts: run.requests.get(text)!, isInner: false, fails: false, isStored: true });
  };
  const submitted = (id: string, payload: Payload): void => {
    const run = runs[payload.run]!;
    if (run.status !== 'unsubmitted') run.differ('effect repeated', 'the task was submitted again');
    run.status = 'open';
    run.log('ledger task.submitted');
    byId.set(id, run);
    if ('outcome' in payload) runs[payload.run - 1]!.outcome = payload.outcome;
  };
  const hear = (event: LedgerEvent): void => {
    if (event.type === 'task.submitted') {
      const payload = parsed(event.task.payload) as Payload;
      if (event.task.type.startsWith('flow')) submitted(event.task.id, payload);
      else noteEffect(payload);
    }
    if (event.type === 'task.messaged') noteEffect(parsed(event.data) as Payload);
    if (event.type === 'term.started' || event.type === 'member.died' || event.type === 'member.draining')
      for (const run of runs)
        if (run.status === 'open') run.log(`FAULT ${event.type} ${'id' in event ? event.id : event.cause}`);
    const run = 'id' in event ? byId.get(event.id) : undefined;
    if (run !== undefined) note(run, event);
  };
  return new Promise((resolve) => {
    simulation.world.ledger(DEFAULT_FLEET).stream.consume(1, {
      hear: ({ sequence, data }) => {
        for (const event of recordOf(sequence, data).entry?.events ?? []) hear(event);
        if (
          runs.filter(({ status }) => !['unsubmitted', 'open', 'continued'].includes(status)).length === count
        )
          resolve();
      },
      gone: () => undefined,
    });
  });
}

function note(run: Run, event: LedgerEvent): void {
  if (!['task.saved', 'task.started', 'task.due'].includes(event.type))
    run.log(`ledger ${event.type} ${textOf(event)}`);
  switch (event.type) {
    case 'task.saved':
      for (const { name, ...record } of event.values ?? []) {
        const value =
          record.copies === undefined && typeof record.value === 'string'
            ? parsed(record.value)
            : record.value;
        if (name !== 'padding') run.log(`record ${name} ${textOf({ ...record, value })}`);
        if (name === 'progress') noteProgress(run, value as number);
      }
      break;
    case 'task.cleanupStarted':
      run.hasStartedCleanup = true;
      break;
    case 'task.attemptFailed':
      if (event.isDeferred !== true && event.error.name !== 'Outage') run.refusals.push(event.error.message);
      break;
    case 'task.suspended':
      run.attemptEnds.set(event.attempt, event.divergence === undefined ? 'went on' : 'diverged');
      if (event.divergence === undefined) break;
      run.refusals.push(event.divergence.message);
      // A diverged task never ends, so a refusal that has lasted through a few offers ends the run.
      if (event.divergence.waitMs > 40_000) run.status = 'refused';
      break;
    case 'task.completed':
      run.attemptEnds.set(event.attempt, 'went on');
      run.status = event.successor === undefined ? 'completed' : 'continued';
      run.outcome = parsed(event.result);
      break;
    case 'task.failed':
      noteFailure(run, event.error);
      break;
    case 'task.cancelled':
      // A failed task can still be cancelled.
      if (run.status !== 'open') break;
      run.status = 'cancelled';
      if (
        event.error === undefined ||
        event.error.name === 'Cancelled' ||
        event.error.message.startsWith(THROWN)
      )
        break;
      noteFailure(run, event.error);
      break;
    default:
  }
}

function noteProgress(run: Run, progress: number): void {
  if (progress < run.progress) run.differ('save goes back', `from ${run.progress} to ${progress}`);
  run.progress = progress;
}

function noteFailure(run: Run, { name, message }: TaskError): void {
  if (message.startsWith(THROWN)) {
    run.status = 'failed';
    run.outcome = message.slice(THROWN.length);
    return;
  }
  run.status = 'refused';
  if (name === 'Outage') run.differ('passing failure is final', message);
  else run.refusals.push(message);
}
