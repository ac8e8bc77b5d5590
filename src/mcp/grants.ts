/** The write permissions of a model. They are set by whoever starts the server, never by the model. */

export interface Grants {
  /** Task types that the model may submit; `*` allows any. */
  readonly submit: readonly string[] | '*';
  /** Every task that the model submits needs the fleet's approval. */
  readonly hasApproval: boolean;
  /** The messages and requests that the model may send to open tasks, as `order` or `order#pay`; `*` allows any. */
  readonly send: readonly string[] | '*';
  /** The actors that the model may call and so create, as `account` or `account#deposit`; `*` allows any. */
  readonly call: readonly string[] | '*';
  readonly propose: boolean;
  /** The model may cancel a task, after a person confirms. */
  readonly cancel: boolean;
  /** The model may send a message to all tasks that match a filter, after a person confirms. */
  readonly sendMany: boolean;
  /** The name that the model votes under, or null if it may not vote. */
  readonly voter: string | null;
  /** `voter` also stands for the spellings that differ from it in the case of A to Z. */
  readonly foldsCase?: boolean;
  /** The teams of `voter`. Only an HTTP server can vouch for them. */
  readonly teams?: readonly string[];
}

export const readOnly: Grants = {
  submit: [],
  hasApproval: false,
  send: [],
  call: [],
  propose: false,
  cancel: false,
  sendMany: false,
  voter: null,
};
