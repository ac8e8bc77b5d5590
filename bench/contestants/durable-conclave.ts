/** Conclave with workflows and statecharts, in its default settings. */
import { startConclave, type Conclave, type ConclaveOptions } from './conclave.ts';
import { durableTypesOf } from './durable-types.ts';
import { checkResult, EventCounts, type Actors, type ActorSize, type DurableContestant } from './durable.ts';

export type DurableConclave = Conclave & DurableContestant;

export async function startDurableConclave(options: ConclaveOptions): Promise<DurableConclave> {
  const conclave = await startConclave({ ...options, isDurable: true });
  const { fleet } = conclave;
  const { counters, steps } = durableTypesOf(options.release?.library);
  const actorsOf = (size: ActorSize): Actors => {
    const counts = new EventCounts();
    const instanceOf = (number: number) => fleet.named(counters[size], `counter-${number}`);
    const send = async (number: number): Promise<void> => {
      const count = counts.add(number);
      const instance = instanceOf(number);
      await instance.send({ type: 'add' }, { orStart: {} });
      await instance.waitFor(count % 2 === 0 ? 'even' : 'odd');
    };
    const request = async (number: number): Promise<void> => {
      const count = counts.add(number);
      const { context } = await instanceOf(number).request({ type: 'add' }, { orStart: {} });
      if (context.count !== count) throw new Error(`actor ${number} answered ${context.count}, not ${count}`);
    };
    return {
      send,
      // Release 0.3.0 has no `request`.
      request: options.release === undefined ? request : send,
      check: () => counts.check(size, async (number) => (await instanceOf(number).snapshot()).context),
    };
  };
  return {
    ...conclave,
    workflow: async () => checkResult(await (await fleet.submit(steps)).result()),
    actors: { small: actorsOf('small'), large: actorsOf('large') },
  };
}
