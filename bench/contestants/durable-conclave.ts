/** Conclave with workflows and statecharts, in its default settings. */
import { startConclave, type Conclave, type ConclaveOptions } from './conclave.ts';
import { durableTypesOf } from './durable-types.ts';
import { checkResult, type DurableContestant } from './durable.ts';

export type DurableConclave = Conclave & DurableContestant;

export async function startDurableConclave(options: ConclaveOptions): Promise<DurableConclave> {
  const conclave = await startConclave({ ...options, isDurable: true });
  const { fleet } = conclave;
  const { counter, steps } = durableTypesOf(options.release?.library);
  const odd = new Set<number>();
  return {
    ...conclave,
    workflow: async () => checkResult(await (await fleet.submit(steps)).result()),
    event: async (number) => {
      const wasOdd = odd.delete(number);
      if (!wasOdd) odd.add(number);
      const instance = fleet.named(counter, `counter-${number}`);
      await instance.send({ type: 'add' }, { orStart: {} });
      await instance.waitFor(wasOdd ? 'even' : 'odd');
    },
  };
}
