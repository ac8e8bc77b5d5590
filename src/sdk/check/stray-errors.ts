/** Keeps the errors that a checked handler leaves unhandled, in a promise or in a callback, from ending the process of the check. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { ownStrayErrors } from '../steps/journal/unhandled.ts';

const owners = new AsyncLocalStorage<(error: unknown) => void>();
const currentOwner = (): ReturnType<typeof owners.getStore> => owners.getStore();

/** `onStray` gets those of all code that follows from `run`, also after that has ended. */
export function catchingStrays(run: () => void, onStray: (error: unknown) => void): void {
  ownStrayErrors(currentOwner);
  owners.run(onStray, run);
}
