/**
 * Propagates trace context from a client to a handler or method. The program supplies the OpenTelemetry API, so there is only
 * one copy of it, and no dependency for programs that do not trace.
 */
import { given } from '../../domain/base/fields.ts';
import { traceContextIn } from '../../wire/trace-context.ts';
import type { Carried } from '../../domain/base/carried.ts';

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
    deleteBaggage?(context: unknown): unknown;
  };
}

/** The headers that the propagator injects for the active trace. */
export function activeHeaders({ context, propagation }: OpenTelemetryApi, hasBaggage: boolean): Carried {
  const injected: Carrier = {};
  const active = context.active();
  // Some propagators write each item of the baggage under a name of its own.
  propagation.inject(hasBaggage ? active : (propagation.deleteBaggage?.(active) ?? active), injected);
  const { traceparent: _, tracestate: __, baggage, ...others } = injected;
  return { ...traceContextIn(injected), ...others, ...(hasBaggage && given({ baggage })) };
}

/**
 * Runs a function outside the active trace. Connections and timers keep the context in which they were made, and would pass it on to
 * every callback.
 */
export function untraced<T>(api: OpenTelemetryApi | undefined, run: () => T): T {
  return api?.ROOT_CONTEXT === undefined ? run() : (api.context.with(api.ROOT_CONTEXT, run) as T);
}

/** Runs a function in the trace that these headers name, or in none. */
export function inTrace<T>(api: OpenTelemetryApi | undefined, headers: Carried, run: () => T): T {
  if (api === undefined || Object.keys(headers).length === 0) return untraced(api, run);
  const { context, propagation } = api;
  return context.with(propagation.extract(api.ROOT_CONTEXT ?? context.active(), { ...headers }), run) as T;
}
