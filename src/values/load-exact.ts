/** The build replaces this file (`infra/lazy-modules.ts`), so that a client loads the codec only for a type with exact values. */
export { packed, unpacked } from './exact.ts';
