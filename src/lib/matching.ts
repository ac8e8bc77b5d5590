/**
 * Gives as many keys as possible a candidate of their own, by augmenting paths. Each key prefers its earlier candidates. Keys that would
 * have to share one are absent from the result.
 */
export function maximumMatching<Key, Candidate>(
  candidates: ReadonlyMap<Key, readonly Candidate[]>,
): Map<Key, Candidate> {
  const owners = new Map<Candidate, Key>();
  const place = (key: Key, visited: Set<Candidate>): boolean => {
    const own = candidates.get(key) ?? [];
    const found =
      own.find((each) => !owners.has(each)) ??
      own.find((each) => !visited.has(each) && place(owners.get(each) as Key, visited.add(each)));
    if (found !== undefined) owners.set(found, key);
    return found !== undefined;
  };
  for (const key of candidates.keys()) place(key, new Set());
  return new Map(Array.from(owners, ([candidate, key]) => [key, candidate]));
}
