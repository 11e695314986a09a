// A B+ tree in scratch pages. A key is a pair of numbers, and all values have one size.
//
// A page holds its number of entries, and then the entries in order, as float64s: the key, and in a leaf the value.
// In an inner page the key is the lowest that the child may hold, and the child's page id follows.

import { type Page, pageBytes, type ScratchPages } from "./scratch.ts";

const keyWords = 2;
const innerWords = keyWords + 1;
const noValue = new Uint8Array(0);

/** What identifies a tree within its pages: the root's page id, the levels above the leaves, and the entry count. */
export type TreeRoot = readonly [id: number, height: number, size: number];

/**
 * Receives an entry, and returns whether to continue. It must not use any tree of the same pages.
 * @param valueAt where the value starts in `bytes`, which are valid until any tree is used again.
 */
export type Visit = (major: number, minor: number, bytes: Uint8Array, valueAt: number) => boolean;

/** Pages are not merged, but an empty one is freed. So an empty tree has none. */
export class PageTree {
  size: number;
  readonly #pages: ScratchPages;
  readonly #leafWords: number;
  #rootId: number;
  #height: number;

  /** @param valueBytes a multiple of 8. */
  constructor(pages: ScratchPages, valueBytes = 0, root: TreeRoot = [0, 0, 0]) {
    this.#pages = pages;
    this.#leafWords = keyWords + valueBytes / 8;
    [this.#rootId, this.#height, this.size] = root;
  }

  get root(): TreeRoot {
    return [this.#rootId, this.#height, this.size];
  }

  /** Visits the entries from this key on, ascending. */
  scan(major: number, minor: number, visit: Visit): void {
    if (this.size === 0) return;
    this.#scan(this.#rootId, this.#height, major, minor, visit);
    this.#pages.release();
  }

  /** The first key from this one on. */
  ceiling(major: number = -Infinity, minor: number = -Infinity): readonly [major: number, minor: number] | undefined {
    let key: [number, number] | undefined;
    this.scan(major, minor, (foundMajor, foundMinor) => {
      key = [foundMajor, foundMinor];
      return false;
    });
    return key;
  }

  /** Adds an entry, unless its key exists. The value may be shorter than the tree's `valueBytes`. */
  add(major: number, minor: number, value: Uint8Array = noValue): void {
    if (this.size === 0) [this.#rootId, this.#height] = [this.#pages.allocate().id, 0];
    const sibling = this.#add(this.#rootId, this.#height, major, minor, value);
    if (sibling !== undefined) {
      const root = this.#pages.allocate();
      root.numbers.set([2, -Infinity, -Infinity, this.#rootId, sibling.numbers[1]!, sibling.numbers[2]!, sibling.id]);
      [this.#rootId, this.#height] = [root.id, this.#height + 1];
    }
    this.#pages.release();
  }

  /** @returns whether the key existed. */
  delete(major: number, minor: number): boolean {
    const { size } = this;
    if (size > 0) this.#delete(this.#rootId, this.#height, major, minor);
    this.#pages.release();
    return this.size < size;
  }

  /** @returns false once `visit` has. */
  #scan(id: number, height: number, major: number, minor: number, visit: Visit): boolean {
    const { numbers, bytes } = this.#pages.get(id);
    const words = height === 0 ? this.#leafWords : innerWords;
    const start = height === 0 ? lowerBound(numbers, words, major, minor) : childAt(numbers, major, minor);
    for (let at = start; at < endOf(numbers, words); at += words) {
      const continues =
        height === 0
          ? visit(numbers[at]!, numbers[at + 1]!, bytes, 8 * (at + keyWords))
          : this.#scan(numbers[at + keyWords]!, height - 1, major, minor, visit);
      if (!continues) return false;
    }
    return true;
  }

  /** @returns the new page that follows this one, if this one was split. */
  #add(id: number, height: number, major: number, minor: number, value: Uint8Array): Page | undefined {
    const page = this.#pages.get(id);
    const { numbers } = page;
    if (height === 0) {
      const at = lowerBound(numbers, this.#leafWords, major, minor);
      if (hasKeyAt(numbers, this.#leafWords, at, major, minor)) return undefined;
      insert(page, this.#leafWords, at, major, minor);
      page.bytes.set(value, 8 * (at + keyWords));
      this.size += 1;
      return this.#splitIfFull(page, this.#leafWords, at);
    }
    const at = childAt(numbers, major, minor);
    const sibling = this.#add(numbers[at + keyWords]!, height - 1, major, minor, value);
    if (sibling === undefined) return undefined;
    insert(page, innerWords, at + innerWords, sibling.numbers[1]!, sibling.numbers[2]!);
    numbers[at + innerWords + keyWords] = sibling.id;
    return this.#splitIfFull(page, innerWords, at + innerWords);
  }

  /** @param addedAt the index in `numbers` of the entry that was just added. */
  #splitIfFull(page: Page, words: number, addedAt: number): Page | undefined {
    const { numbers, bytes } = page;
    const end = endOf(numbers, words);
    if (8 * (end + words) <= pageBytes) return undefined;
    const sibling = this.#pages.allocate();
    // Most keys ascend, and would leave each page half empty.
    sibling.numbers[0] = Math.max(1, numbers[0]! >> (addedAt + words === end ? 3 : 1));
    numbers[0]! -= sibling.numbers[0];
    sibling.bytes.set(bytes.subarray(8 * endOf(numbers, words), 8 * end), 8);
    return sibling;
  }

  /** @returns whether the page has become empty, and was freed. */
  #delete(id: number, height: number, major: number, minor: number): boolean {
    const page = this.#pages.get(id);
    const { numbers, bytes } = page;
    const words = height === 0 ? this.#leafWords : innerWords;
    const at = height === 0 ? lowerBound(numbers, words, major, minor) : childAt(numbers, major, minor);
    if (height > 0 && !this.#delete(numbers[at + keyWords]!, height - 1, major, minor)) return false;
    if (height === 0 && !hasKeyAt(numbers, words, at, major, minor)) return false;
    if (height === 0) this.size -= 1;
    bytes.copyWithin(8 * at, 8 * (at + words), 8 * endOf(numbers, words));
    numbers[0]! -= 1;
    page.isDirty = true;
    if (numbers[0] === 0) this.#pages.free(page);
    return numbers[0] === 0;
  }
}

/** The index in `numbers` that follows the page's last entry. */
function endOf(numbers: Float64Array, words: number): number {
  return 1 + numbers[0]! * words;
}

function hasKeyAt(numbers: Float64Array, words: number, at: number, major: number, minor: number): boolean {
  return at < endOf(numbers, words) && numbers[at] === major && numbers[at + 1] === minor;
}

/** The index in `numbers` of the first entry, from the one numbered `low` on, that is not below the key. */
function lowerBound(numbers: Float64Array, words: number, major: number, minor: number, low = 0): number {
  for (let high = numbers[0]!; low < high;) {
    const middle = (low + high) >> 1;
    const at = 1 + middle * words;
    if (numbers[at]! < major || (numbers[at] === major && numbers[at + 1]! < minor)) low = middle + 1;
    else high = middle;
  }
  return 1 + low * words;
}

/** The index in `numbers` of the child that covers the key. The first child also covers all lower keys. */
function childAt(numbers: Float64Array, major: number, minor: number): number {
  const at = lowerBound(numbers, innerWords, major, minor, 1);
  return hasKeyAt(numbers, innerWords, at, major, minor) ? at : at - innerWords;
}

function insert(page: Page, words: number, at: number, major: number, minor: number): void {
  const { numbers, bytes } = page;
  bytes.copyWithin(8 * (at + words), 8 * at, 8 * endOf(numbers, words));
  numbers[0]! += 1;
  numbers[at] = major;
  numbers[at + 1] = minor;
  page.isDirty = true;
}
