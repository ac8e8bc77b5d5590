/** The status of an error decides how long a step is tried. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { simulateFleet } from 'conclave/testing';
import { defineWorkflow } from 'conclave';

async function charge(order: string, key: string) {
  const response = await fetch(`https://bank.example/charges/${order}`, {
    method: 'POST',
    headers: { 'idempotency-key': key },
    signal: AbortSignal.timeout(30_000),
  });
  const { ok, status } = response;
  if (!ok) throw Object.assign(new Error(`status ${status}`), { status });
}

const payment = defineWorkflow('payment').handle(({ id }, { step }) =>
  step('charge', ({ key }) => charge(id, key)),
);

test('a declined card is tried four times', async () => {
  const bank = vi.spyOn(globalThis, 'fetch').mockResolvedValue(new Response(null, { status: 402 }));
  onTestFinished(() => bank.mockRestore());
  const simulation = simulateFleet({ seed: 1 });
  const { fleet } = await simulation.joinFleet({ id: 'shop', tasks: [payment] });
  const task = await fleet.submit({ type: 'payment' });
  expect((await task.outcome()).status).toBe('failed');
  expect(bank).toHaveBeenCalledTimes(4);
});
