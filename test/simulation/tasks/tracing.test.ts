/** A trace propagates from a task's submitter through the ledger to its handler. */
import * as openTelemetry from '@opentelemetry/api';
import { NodeTracerProvider } from '@opentelemetry/sdk-trace-node';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { workflowOf } from '../../../src/runtime/agent/workflows/workflow-attempt.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';

const provider = new NodeTracerProvider();
const { trace, context } = openTelemetry;

beforeAll(() => {
  provider.register();
});
afterAll(() => provider.shutdown());

test('a handler runs in the trace in which its task was submitted, also after the death of the leader and a retry', async () => {
  const simulation = simulateFleet({ seed: 1 });
  const seen: (string | undefined)[] = [];
  const look = ({ attempt }: { readonly attempt: number }): void => {
    seen.push(trace.getSpanContext(context.active())?.traceId);
    if (attempt === 1) throw new Error('once more');
  };
  for (const id of ['ada', 'bob'])
    await simulation.joinFleet({ id, tasks: id === 'bob' ? { look } : {}, openTelemetry });
  const fleet = await simulation.connectFleet({ openTelemetry });
  const span = trace.getTracer('test').startSpan('order');
  const handles = await context.with(trace.setSpan(context.active(), span), () =>
    Promise.all([fleet.submit({ type: 'look' }), fleet.submitMany([{ type: 'look' }])]),
  );
  simulation.hostOf('ada').crash();
  for (const handle of handles.flat()) expect(await handle.outcome()).toMatchObject({ status: 'completed' });
  const { traceId, spanId } = span.spanContext();
  expect(seen).toEqual([traceId, traceId, traceId, traceId]);
  expect((await fleet.task(handles[0].id)).traceparent).toBe(`00-${traceId}-${spanId}-01`);
});

test('the higher of two handlers runs in the trace too', async () => {
  const simulation = simulateFleet({ seed: 1 });
  const tasks = [1, 2].map((version) => ({
    type: 'look',
    version,
    handler: () => [version, trace.getSpanContext(context.active())?.traceId],
  }));
  const { fleet } = await simulation.joinFleet({ id: 'ada', tasks, openTelemetry });
  const task = await fleet.submit({ type: 'look', traceparent: `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01` });
  expect(await task.result()).toEqual([2, 'a'.repeat(32)]);
});

test('a trace is optional and can be passed explicitly, and an invalid one is refused', async () => {
  const simulation = simulateFleet({ seed: 1 });
  await simulation.joinFleet({ id: 'ada', tasks: { look: ({ traceparent }) => traceparent } });
  const fleet = await simulation.connectFleet({ openTelemetry });
  expect(await (await fleet.submit({ type: 'look' })).result()).toBeNull();
  const traceparent = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;
  expect(await (await fleet.submit({ type: 'look', traceparent })).result()).toBe(traceparent);
  await expect(fleet.submit({ type: 'look', traceparent: 'x' })).rejects.toMatchObject({
    fields: [{ field: 'traceparent', message: expect.stringContaining('must match') as string }],
  });
});

test('a task without a trace does not join the span in which its agent joined', async () => {
  const simulation = simulateFleet({ seed: 1 });
  const span = trace.getTracer('test').startSpan('startup');
  const look = (): string => trace.getSpanContext(context.active())?.traceId ?? 'none';
  const seen: string[] = [];
  const whileLeading = (): void => void seen.push(look());
  // The simulation runs every callback in the context of the call that drives it.
  await context.with(trace.setSpan(context.active(), span), async () => {
    await simulation.joinFleet({ id: 'ada', tasks: { look }, whileLeading, openTelemetry });
    const fleet = await simulation.connectFleet();
    seen.push(String(await (await fleet.submit({ type: 'look' })).result()));
  });
  expect(seen).toEqual(['none', 'none']);
});

test('a task that a message starts has the trace of the task that sent it', async () => {
  const simulation = simulateFleet({ seed: 1 });
  await simulation.joinFleet({
    id: 'ada',
    tasks: {
      sender: (_, handling) =>
        workflowOf(handling).commit({
          sends: [{ to: { type: 'look', name: 'a' }, message: 1, orStart: {} }],
        }),
      look: ({ traceparent, tracestate }) => ({ traceparent, tracestate }),
    },
  });
  const fleet = await simulation.connectFleet();
  await simulation.pass(90_000);
  const given = { traceparent: `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`, tracestate: 'a=b' };
  await (await fleet.submit({ type: 'sender', ...given })).result();
  expect(await fleet.named('look', 'a').result()).toEqual(given);
});
