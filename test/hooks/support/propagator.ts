/** A trace with fixed headers, for tests of where they travel. The recipes use the real SDK. */
import * as openTelemetry from '@opentelemetry/api';

export const trace = {
  traceparent: `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`,
  tracestate: 'a=b',
  'sentry-trace': 'a-b-1',
};

/** The option `openTelemetry` of a client whose propagator injects these headers. */
export function injecting(headers) {
  return {
    context: openTelemetry.context,
    propagation: { inject: (_, carrier) => Object.assign(carrier, headers) },
  };
}
