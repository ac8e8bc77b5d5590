/** The build replaces this file (`infra/lazy-modules.ts`), so that a client loads the code for stored errors only when a request is rejected. */
export { restored } from './stored-error.ts';
