/** Begins an idempotency key that a page has generated for the retries of one message. The fleet need not keep such a key for long. */
export const GENERATED_KEY_PREFIX = 'conclave-generated-';
