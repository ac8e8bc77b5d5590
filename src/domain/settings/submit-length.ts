/** Refuses a list of tasks for its length, before a client or an HTTP server validates and encodes all of it. */
import { errorOf, submitTooLong } from '../base/errors.ts';
import { defaultSettings } from './settings.ts';

interface StoredSettings {
  readonly settings: readonly { readonly name: string; readonly value: number }[];
}

/** Throws `TOO_LARGE`. */
export function checkSubmitLength(length: number, { settings }: StoredSettings): void {
  const countMax =
    settings.find(({ name }) => name === 'submitTasksMax')?.value ?? defaultSettings.submitTasksMax;
  if (length > countMax) throw errorOf(submitTooLong(length, countMax));
}
