/** Appended to every `TOO_LARGE` message that is about the size of a payload, a result or a proposal's data. */
export const LARGE_VALUE_HINT =
  "put large values in NATS's object store and send their names (docs/guides/scaling.md)";
