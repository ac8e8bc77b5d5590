/** A call that resumes runs the SDK's loop over its saved rounds. What ends during that replay was reported by an earlier attempt. */
import { isRecord } from '../domain/base/fields.ts';
import type { CallWork } from './history/call-work.ts';
import { isVersion7, valueAt, type Callback, type SdkOptions, type SdkObject } from './sdk.ts';

/** Where OpenTelemetry's API keeps what is registered with it. Conclave does not depend on that package. */
const openTelemetryKey = Symbol.for('opentelemetry.js.api.1');

/** The telemetry option of a call that has saved steps. */
export function withoutRepeats(call: SdkOptions, work: CallWork): SdkOptions {
  const key = call['telemetry'] === undefined ? 'experimental_telemetry' : 'telemetry';
  const given = (call[key] ?? {}) as SdkObject;
  const muted = (target: unknown, methods: RegExp): unknown =>
    withMethods(target, (name, method) =>
      methods.test(name) ? (...args) => (work.isRepeating ? target : method(...args)) : method,
    );
  // Version 6 adds the registered integrations to those of the call, so they cannot be replaced there.
  const registered: unknown = isVersion7
    ? Reflect.get(globalThis, 'AI_SDK_TELEMETRY_INTEGRATIONS')
    : undefined;
  const integrations = [given['integrations'] ?? registered ?? []]
    .flat()
    .map((each) => muted(each, /^on.*(End|Finish|Error|Abort)$/));
  const provider = valueAt(Reflect.get(globalThis, openTelemetryKey), ['trace']) as
    | { getTracer(name: string): object }
    | undefined;
  // A span that never ends is not exported.
  const tracer = withMethods(given['tracer'] ?? provider?.getTracer('ai'), (name, method) =>
    name !== 'startActiveSpan'
      ? method
      : (...args) =>
          method(...args.slice(0, -1), (span: unknown) =>
            (args.at(-1) as Callback)(muted(span, /^(end|setAttributes)$/)),
          ),
  );
  return { [key]: { ...given, integrations, tracer } };
}

function withMethods(target: unknown, replace: (name: string, method: Callback) => Callback): unknown {
  if (!isRecord(target)) return target;
  const get = (_: object, key: string | symbol): unknown => {
    const member: unknown = Reflect.get(target, key);
    return typeof member === 'function' ? replace(String(key), member.bind(target) as Callback) : member;
  };
  return new Proxy({}, { get });
}
