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
}
