/** Reads W3C Trace Context from HTTP headers or an OpenTelemetry carrier. */
import { TRACEPARENT_PATTERN, TRACESTATE_LENGTH_MAX } from '../domain/tasks/options.ts';

export interface TraceContext {
  readonly traceparent: string;
  readonly tracestate?: string;
}

const traceparentForm = new RegExp(TRACEPARENT_PATTERN);
/** The version `ff`, and a trace or parent id of zeros, are invalid. */
const invalidPart = /^ff|-0{32}-|-0{16}-/;

/** Returns null unless `traceparent` is valid: the standard says to ignore an invalid one, and the `tracestate` with it. */
export function traceContextIn({
  traceparent,
  tracestate,
}: Readonly<Record<string, unknown>>): TraceContext | null {
  if (typeof traceparent !== 'string' || !traceparentForm.test(traceparent) || invalidPart.test(traceparent))
    return null;
  const state = typeof tracestate === 'string' ? shortened(tracestate) : '';
  return state === '' ? { traceparent } : { traceparent, tracestate: state };
}

/** Defaults a task's trace context to that of a request's headers. */
export function inTraceOf<Task extends { readonly traceparent?: string | undefined }>(
  headers: Readonly<Record<string, unknown>>,
  task: Task,
): Task {
  return task.traceparent === undefined ? { ...traceContextIn(headers), ...task } : task;
}

/** Drops whole entries from the end, where the oldest are. */
function shortened(tracestate: string): string {
  if (tracestate.length <= TRACESTATE_LENGTH_MAX) return tracestate;
  return tracestate.slice(0, Math.max(0, tracestate.lastIndexOf(',', TRACESTATE_LENGTH_MAX)));
}
