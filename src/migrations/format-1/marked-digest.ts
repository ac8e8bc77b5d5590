/** Tells the digests of format 1 from later ones. */

/** Not in the alphabet of a digest. */
export const MARK = '1:';

/** Marks a digest as one of format 1 when it is read, so that no later key is matched by the old rules. */
export function markedDigest(digest: string): string {
  return MARK + digest;
}
