/** Calls the user's `route` for one message, and turns its items into the starts and sends of a report. */
import {
  carriedFieldsOf,
  carriedProblem,
  type Carried,
  type CarriedFields,
} from '../../domain/base/carried.ts';
import { invalidField } from '../../domain/base/errors.ts';
import { given, isRecord } from '../../domain/base/fields.ts';
import type { Headers, StreamMessage } from '../../ports.ts';
import type { TaskMessage } from '../../wire/messages/submit.ts';
import type { Changes } from '../../wire/messages/workflows.ts';
import { traceContextIn } from '../../wire/trace-context.ts';
import { outgoingOf } from '../steps/kinds/effects.ts';
import { checkPayload, messageOf } from '../steps/kinds/input.ts';
import type { RouteItem, SourceDefinition, SourceHost, SourceMessage } from './types.ts';
import type { Recipient } from '../steps/steps.ts';
import { routeCause } from '../../domain/base/source.ts';
import { definitionOf, type Definition } from '../definition/definition.ts';

export interface Effects {
  readonly starts: NonNullable<Changes['starts']>[number][];
  readonly sends: NonNullable<Changes['sends']>[number][];
}

const decoder = new TextDecoder();
/** The headers of the common propagators, apart from those of W3C Trace Context. */
const otherTraceHeader = /^(sentry-trace|b3|x-b3-[a-z]+|uber-trace-id|x-amzn-trace-id)$/;

/** `created` is that of the source's origin. Rejects with what `route` throws, or with `INVALID` or `TOO_LARGE` for one of its items. */
export async function effectsOf(
  { route }: SourceDefinition,
  { hasBaggage }: SourceHost,
  created: string,
  message: StreamMessage,
): Promise<Effects> {
  const items = itemsIn(route(shown(message)));
  const trace = traceIn(message.headers, hasBaggage);
  const effects: Effects = { starts: [], sends: [] };
  for (const [index, item] of items.entries()) {
    const cause = routeCause(created, message, index);
    if ('task' in item) {
      const task = messageOf(item.task, 'task');
      await checkPayload(item.task, task, 'task');
      effects.starts.push({ key: `${message.sequence}.${index}`, task: traced(task, trace), cause });
    } else {
      const outgoing = await outgoingOf(item.to, item.message);
      await callCheckOf(item.to)?.(item.message);
      effects.sends.push({ cause, ...outgoing, ...carriedWith(item.carried, trace, index) });
    }
  }
  return effects;
}

/** The item's own entries win over the headers of the stream's message. */
function carriedWith(own: unknown, trace: Carried | null, index: number): CarriedFields | null {
  if (own === undefined) return trace && { propagated: trace };
  const problem = carriedProblem(own);
  if (problem !== null) throw invalidField(`route.${index}.carried`, problem);
  const carried = given(own as Carried) as Carried;
  const propagated = Object.fromEntries(
    Object.entries(trace ?? {}).filter(([name]) => !Object.hasOwn(carried, name)),
  );
  return carriedFieldsOf({ carried, propagated });
}

/** A call that its actor rejects is gone, whereas a refused message is kept for a retry. So a call is checked before it is sent. */
function callCheckOf(to: Recipient): Definition['checkCall'] {
  return definitionOf(typeof to === 'object' && 'type' in to ? to.type : null)?.checkCall;
}

function shown({ subject, sequence, time, headers, data }: StreamMessage): SourceMessage {
  const text = (): string => decoder.decode(data);
  return { subject, sequence, time, headers, data, text, json: () => JSON.parse(text()) as never };
}

function itemsIn(result: unknown): readonly RouteItem[] {
  if (result instanceof Promise) {
    // The message is refused whatever the promise does, and its rejection must not end the process.
    result.catch(() => undefined);
    throw invalidField('route', 'must not be async: do I/O in the task that it starts');
  }
  const items: unknown[] = [result ?? []].flat();
  for (const [index, item] of items.entries()) {
    const fields = isRecord(item) ? Object.keys(item).sort().join(', ') : '';
    if (fields !== 'task' && fields !== 'message, to' && fields !== 'carried, message, to')
      throw invalidField(
        `route.${index}`,
        'must be { task } or { to, message }; orStart goes into `to`, and carried beside `message` or into the task',
      );
  }
  return items as RouteItem[];
}

/** Publishers differ in the case of header names. No message is refused for its trace, so what does not fit is left out. */
function traceIn(headers: Headers, hasBaggage: boolean): Carried | null {
  const entries = Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value] as const);
  if (entries.length === 0) return null;
  let trace: Carried = { ...traceContextIn(Object.fromEntries(entries)) };
  for (const [name, value] of entries) {
    if (!otherTraceHeader.test(name) && !(hasBaggage && name === 'baggage')) continue;
    const longer = { ...trace, [name]: value };
    if (carriedProblem(longer) === null) trace = longer;
  }
  return Object.keys(trace).length === 0 ? null : trace;
}

function traced(task: TaskMessage, trace: Carried | null): TaskMessage {
  if (trace === null || task.traceparent !== undefined) return task;
  const { traceparent, tracestate, ...propagated } = trace;
  return {
    ...task,
    ...given({ traceparent, tracestate }),
    ...(Object.keys(propagated).length > 0 && { propagated }),
  };
}
