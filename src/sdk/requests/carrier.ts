/** Adds to a client's tasks and messages what its option `carried` returns, and the active trace. Use it in the caller's async context. */
import {
  CARRIED_BYTES_MAX,
  carriedFieldsOf,
  carriedProblem,
  withoutTrace,
  type Carried,
  type CarriedFields,
  type CarriedInput,
} from '../../domain/base/carried.ts';
import { invalidField } from '../../domain/base/errors.ts';
import { given } from '../../domain/base/fields.ts';
import type { Log } from '../../runtime/messaging/log.ts';
import { traceContextIn } from '../../wire/trace-context.ts';
import type { TaskInput } from '../tasks/task.ts';
import { activeHeaders, type OpenTelemetryApi } from '../tasks/tracing.ts';

export interface CarrierOptions {
  readonly openTelemetry?: OpenTelemetryApi;
  readonly baggage?: boolean;
  readonly carried?: () => CarriedInput | undefined;
}

export class Carrier {
  readonly #options: CarrierOptions;
  readonly #log: Log;
  readonly #addsNothing: boolean;
  #hasWarned = false;
  #hasWarnedOfSchedule = false;

  constructor(options: CarrierOptions, log: Log) {
    this.#options = options;
    this.#log = log;
    this.#addsNothing = (options.openTelemetry ?? options.carried) === undefined;
  }

  /** Throws `INVALID`. */
  task(task: TaskInput): TaskInput {
    if (this.#addsNothing && task.carried === undefined) return task;
    const { carried: own = {}, ...rest } = task;
    const carried = checked({ ...this.#entries(), ...checked(own) });
    const headers = (task.traceparent ?? task.propagated) === undefined ? this.#headers() : {};
    const { traceparent: _, tracestate: __, ...propagated } = this.#fitting(carried, headers);
    return { ...rest, ...traceContextIn(headers), ...carriedFieldsOf({ carried, propagated }) };
  }

  /** The task that a message starts inherits from that message. It gets here only the part of the trace that every format stores. */
  start(task: TaskInput): TaskInput {
    if (this.#addsNothing || task.traceparent !== undefined) return task;
    return { ...task, ...traceContextIn(this.#headers()) };
  }

  /** Throws `INVALID`. */
  message<Message extends object>(message: Message): Message & CarriedFields {
    if (this.#addsNothing) return message;
    const carried = this.#entries();
    return {
      ...message,
      ...carriedFieldsOf({ carried, propagated: this.#fitting(carried, this.#headers()) }),
    };
  }

  /** A schedule outlasts the request that sets it, so its task gets none of the client's entries. This says so once. */
  warnOfSchedule(schedule: string, task: TaskInput): void {
    if (this.#hasWarnedOfSchedule) return;
    const dropped = this.#keysWithoutTrace().filter((key) => !Object.hasOwn(task.carried ?? {}, key));
    if (dropped.length === 0) return;
    this.#hasWarnedOfSchedule = true;
    this.#log.warn(
      { schedule, dropped },
      `the tasks of schedule ${schedule} do not get what the client carries (${dropped.join(', ')}): set the option carried on its task, as in type.task(payload, { carried }); this is logged once`,
    );
  }

  #keysWithoutTrace(): string[] {
    try {
      return Object.keys(withoutTrace({ carried: this.#entries() })?.carried ?? {});
    } catch {
      // Schedules are often set at startup, where a function that expects a request may throw.
      return [];
    }
  }

  #entries(): CarriedInput {
    return checked(this.#options.carried?.() ?? {});
  }

  #headers(): Carried {
    const { openTelemetry, baggage = false } = this.#options;
    return openTelemetry === undefined ? {} : activeHeaders(openTelemetry, baggage);
  }

  /** The headers that fit beside the entries. Short ones come first, since those identify the trace. */
  #fitting(carried: CarriedInput, headers: Carried): Carried {
    if (carriedProblem({ ...carried, ...headers }) === null) return headers;
    const kept: Record<string, string> = {};
    const dropped: string[] = [];
    for (const [name, text] of Object.entries(headers).sort(([, a], [, b]) => a.length - b.length)) {
      if (carriedProblem({ ...carried, ...kept, [name]: text }) === null) kept[name] = text;
      else dropped.push(name);
    }
    if (!this.#hasWarned)
      this.#log.warn(
        { dropped },
        `headers of the trace are dropped, because a task or message carries at most ${CARRIED_BYTES_MAX} bytes; this is logged once`,
      );
    this.#hasWarned = true;
    return kept;
  }
}

function checked(entries: CarriedInput): CarriedInput {
  const problem = carriedProblem(entries);
  if (problem !== null) throw invalidField('carried', problem);
  return given(entries);
}
