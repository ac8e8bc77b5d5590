/** The build replaces this file (`infra/lazy-modules.ts`), so that a client loads the code for marks only for a type that has them. */
export { markedCodec } from './carriers.ts';
