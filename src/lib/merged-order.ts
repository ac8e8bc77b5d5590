/** Merges sequences that each have only some of the items, and may contradict each other, into one order. */

/**
 * Orders `items` so that each comes after those that precede it in the sequences. Of pairs that contradict each other, the more frequent
 * wins. Items that no sequence has come last, and ties keep their order. A sequence has no item twice. The cost is cubic in `items` at worst.
 */
export function inMergedOrder<Item>(items: readonly Item[], sequences: Iterable<Iterable<Item>>): Item[] {
  const nodes = items.map((item, index) => ({
    item,
    bit: 1n << BigInt(index),
    /** The bits of all items that must come before it. */
    earlier: 0n,
    isSeen: false,
    /** How often each other item came directly after it. */
    next: new Map<number, number>(),
    index,
  }));
  type Node = (typeof nodes)[number];
  const byItem = new Map(nodes.map((node) => [node.item, node]));
  for (const sequence of sequences) {
    let previous: Node | undefined;
    for (const item of sequence) {
      const node = byItem.get(item);
      if (node === undefined) continue;
      node.isSeen = true;
      previous?.next.set(node.index, (previous.next.get(node.index) ?? 0) + 1);
      previous = node;
    }
  }
  const pairs = nodes.flatMap((first) =>
    Array.from(first.next, ([index, count]) => ({ first, second: nodes[index] as Node, count })),
  );
  const precedes = (one: Node, other: Node): boolean => (other.earlier & one.bit) !== 0n;
  for (const { first, second } of pairs.sort((a, b) => b.count - a.count)) {
    if (precedes(first, second) || precedes(second, first)) continue;
    for (const node of nodes)
      if (node === second || precedes(second, node)) node.earlier |= first.earlier | first.bit;
  }
  // An item has more earlier items than any of those has, so their number gives an order that keeps every pair.
  const placeOf = ({ isSeen, earlier }: Node): number =>
    isSeen ? earlier.toString(2).replaceAll('0', '').length : items.length;
  return nodes.sort((a, b) => placeOf(a) - placeOf(b)).map(({ item }) => item);
}
