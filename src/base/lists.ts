/** Operations on lists. */

/** `Map.groupBy`, with a type which says that no group is empty. */
export const groupBy = Map.groupBy as unknown as <Item, Key>(
  items: Iterable<Item>,
  keyOf: (item: Item) => Key,
) => Map<Key, [Item, ...Item[]]>;

export function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
