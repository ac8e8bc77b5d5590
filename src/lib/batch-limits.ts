/** The limits of a batch of a page's calls, which `conclave/browser` and the HTTP server share. */
export const BATCH_ITEMS_MAX = 32;
/** The items together, as JSON. */
export const BATCH_BYTES_MAX = 65_536;
