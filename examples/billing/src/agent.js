/** The application's module, for `conclave agent --module` and `conclave check`. */
import { defineWorkflow } from 'conclave';
import { z } from 'zod';

const DAY = 86_400_000;

const invoice = defineWorkflow('invoice', { payload: z.object({ customer: z.string() }) });

export const tasks = [
  invoice.handle(async ({ payload: { customer } }, { step, receive, log }) => {
    await step('send', () => log(`sent an invoice to ${customer}`));
    const payment = await receive('payment', { type: 'paid', timeoutMs: 30 * DAY });
    return payment === null ? 'overdue' : 'paid';
  }),
];

export const agentOptions = {
  // What the handlers log also goes to the pod's log.
  onLog: (line) => console.log(JSON.stringify(line)),
};
