/**
 * Propagates trace context from a task's submitter to its handler. The program supplies the OpenTelemetry API, so there is only
 * one copy of it, and no dependency for programs that do not trace.
 */
import type { AttemptHandler } from '../../runtime/agent/attempts/handler-context.ts';
import { given } from '../../domain/base/fields.ts';
import { traceContextIn, type TraceContext } from '../../wire/trace-context.ts';

type Carrier = Record<string, string>;

/** The part of `@opentelemetry/api` that Conclave uses. Pass the whole module. */
export interface OpenTelemetryApi {
  readonly ROOT_CONTEXT?: unknown;
  readonly context: {
    active(): unknown;
    with(context: unknown, run: () => unknown): unknown;
  };
  readonly propagation: {
    inject(context: unknown, carrier: Carrier): void;
    extract(context: unknown, carrier: Carrier): unknown;
  };
}

/** The active trace context, or null if there is no trace or it is not propagated. */
export function activeTrace({ context, propagation }: OpenTelemetryApi): TraceContext | null {
  const carrier: Carrier = {};
  propagation.inject(context.active(), carrier);
  return traceContextIn(carrier);
}

/**
 * Runs a function outside the active trace. Connections and timers keep the context in which they were made, and would pass it on to
 * every callback.
 */
export function untraced<T>(api: OpenTelemetryApi | undefined, run: () => T): T {
  return api?.ROOT_CONTEXT === undefined ? run() : (api.context.with(api.ROOT_CONTEXT, run) as T);
}

/** Wraps each handler to run in its task's trace, or in none. */
export function traced(
  handlers: Readonly<Record<string, AttemptHandler>>,
  api: OpenTelemetryApi,
): Readonly<Record<string, AttemptHandler>> {
  const { context, propagation } = api;
  const inTrace =
    (handler: AttemptHandler): AttemptHandler =>
    (task, handling) => {
      const { traceparent, tracestate } = task;
      const run = (): unknown => handler(task, handling);
      if (traceparent === null) return untraced(api, run);
      const carrier = { traceparent, ...given({ tracestate }) };
      return context.with(propagation.extract(api.ROOT_CONTEXT ?? context.active(), carrier), run);
    };
  return Object.fromEntries(Object.entries(handlers).map(([type, handler]) => [type, inTrace(handler)]));
}
