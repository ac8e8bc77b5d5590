/** Rebuilds the snapshots of one stream, which after its first may send only what has changed in the context. */
import { edited, type TextEdit } from '../lib/text-edit.ts';
import { RemoteError, type ServerEvent } from './connection.ts';

export class StreamContexts {
  #context: unknown;
  /** The context as the server has it. The page's code may change the object. */
  #text = '';

  /** The snapshot that an event named `snapshot` or `change` stands for. */
  snapshotOf({ event, data }: ServerEvent): object {
    if (event === 'snapshot') {
      const snapshot = data as { readonly context?: unknown };
      this.#context = snapshot.context;
      this.#text = JSON.stringify(snapshot.context ?? null);
      return snapshot;
    }
    const { edit, ...others } = data as { readonly edit?: TextEdit };
    if (edit !== undefined) {
      const text = edited(this.#text, edit);
      if (text === null) throw new RemoteError('INTERNAL', 'a change does not fit the snapshot before it');
      this.#context = JSON.parse(text);
      this.#text = text;
    }
    return { ...others, context: this.#context };
  }
}
