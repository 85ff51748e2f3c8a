import { BATCH_BYTES_MAX } from "./limits.ts";

/**
 * Splits items, in their order, so that each part makes one statement or message of bounded size. The number of items in a part
 * is bounded too, because an item takes more bytes than its payload.
 *
 * @param bytesOf size of an item's payload; one that is larger than a part makes a part of its own
 */
export function partsOf<Item>(
  items: readonly Item[],
  countMax: number,
  bytesOf: (item: Item) => number,
): Item[][] {
  const parts: Item[][] = [];
  let part: Item[] = [];
  let bytes = 0;
  for (const item of items) {
    const itemBytes = bytesOf(item);
    if (part.length === 0 || part.length === countMax || bytes + itemBytes > BATCH_BYTES_MAX) {
      part = [];
      bytes = 0;
      parts.push(part);
    }
    part.push(item);
    bytes += itemBytes;
  }
  return parts;
}
