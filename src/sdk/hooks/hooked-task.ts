/** Which task's `onFailure` the calling code belongs to, across its `await`s. */
import { AsyncLocalStorage } from 'node:async_hooks';

export const hookedTask = new AsyncLocalStorage<string>();
