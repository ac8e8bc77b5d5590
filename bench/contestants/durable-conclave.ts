/** Conclave with workflows and statecharts, in its default settings. */
import { startConclave, type Conclave, type ConclaveOptions } from './conclave.ts';
import { durableTypesOf } from './durable-types.ts';
import { checkResult, EventCounts, type Actors, type ActorSize, type DurableContestant } from './durable.ts';

export type DurableConclave = Conclave &
  DurableContestant & { readonly types: ReturnType<typeof durableTypesOf> };

export async function startDurableConclave(options: ConclaveOptions): Promise<DurableConclave> {
  const conclave = await startConclave({ ...options, isDurable: true });
  const { fleet } = conclave;
  const types = durableTypesOf(options.release?.library);
  const { counters, steps } = types;
  const actorsOf = (size: ActorSize): Actors => {
    const counts = new EventCounts();
    const instanceOf = (number: number) => fleet.named(counters[size], `counter-${number}`);
    const request = async (number: number): Promise<void> => {
      const count = counts.add(number);
      const { context } = await instanceOf(number).request({ type: 'add' }, { orStart: {} });
      if (context.count !== count) throw new Error(`actor ${number} answered ${context.count}, not ${count}`);
    };
    return {
      request,
      check: () => counts.check(size, async (number) => (await instanceOf(number).snapshot()).context),
    };
  };
  return {
    ...conclave,
    types,
    workflow: async () => checkResult(await (await fleet.submit(steps)).result()),
    actors: { small: actorsOf('small'), large: actorsOf('large') },
  };
}
