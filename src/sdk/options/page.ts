/** Pagination of a list of tasks or proposals. */
export interface PageFilter {
  /** Sort order, by creation time. Default `oldest`. */
  readonly order?: 'oldest' | 'newest' | undefined;
  /** How many to skip at the beginning. Default 0. */
  readonly skip?: number | undefined;
  /** How many to return: 1–500. Default 50. */
  readonly limit?: number | undefined;
  /** The previous page's `next`. Use it with the same filter. */
  readonly cursor?: string | undefined;
  /**
   * The longest value to return whole, in characters of JSON: 0–65,536. A longer payload, result or `data` becomes null, and
   * `payloadPreview`, `resultPreview` or `dataPreview` has its start and size. Default: all values are whole.
   */
  readonly preview?: number | undefined;
}
