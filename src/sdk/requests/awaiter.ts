/** How a call awaits the fleet. On NATS this is a plain await. In the simulation, waiting also advances the simulated world. */
export type Awaiter = <T>(promise: Promise<T>) => Promise<T>;

export const plainAwait: Awaiter = (promise) => promise;
