// Draws HPACK blocks together with the headers that they mean. Source: RFC 7541, 4 to 6.

import type { Random } from "@varve/sim";
import type { Headers } from "../../src/node/session.ts";

/** A sample of the Huffman code, as bits. Source: appendix B. */
const codes: Readonly<Record<string, string>> = {
  0: "00000",
  a: "00011",
  "-": "010110",
  z: "1111011",
  "*": "11111001",
  "!": "1111111000",
  "~": "1111111111101",
  "`": "111111111111101",
};
const firstDynamicIndex = 62;

/** Keeps its own copy of one connection's dynamic table. */
export class BlockSource {
  readonly #random: Random;
  /** Newest first. */
  readonly #table: (readonly [name: string, value: string])[] = [];
  #tableBytesMax = 4_096;

  constructor(random: Random) {
    this.#random = random;
  }

  draw(): { readonly block: Buffer; readonly headers: Headers } {
    const random = this.#random;
    const bytes: number[] = [];
    const headers: Headers = Object.create(null);
    if (random.chance(0.2)) {
      this.#tableBytesMax = random.pick([0, 100, random.below(4_096), 4_096]);
      bytes.push(...integer(0x20, 5, this.#tableBytesMax));
      this.#evict();
    }
    for (let count = random.below(10); count > 0; count--) {
      const at = random.below(this.#table.length + 2);
      const known = this.#table[at];
      if (known !== undefined && random.chance(0.5)) {
        bytes.push(...integer(0x80, 7, firstDynamicIndex + at));
        headers[known[0]] ??= known[1];
        continue;
      }
      const name = known?.[0] ?? this.#text(random.integer(1, 9));
      const value = this.#text(random.below(random.pick([2, 20, 20, 600])));
      const kind = random.pick([0x40, 0x40, 0x10, 0]);
      bytes.push(...integer(kind, kind === 0x40 ? 6 : 4, known === undefined ? 0 : firstDynamicIndex + at));
      bytes.push(...(known === undefined ? this.#string(name) : []), ...this.#string(value));
      headers[name] ??= value;
      if (kind === 0x40) this.#table.unshift([name, value]);
      this.#evict();
    }
    return { block: Buffer.from(bytes), headers };
  }

  #text(length: number): string {
    const characters = Object.keys(codes);
    return Array.from({ length }, () => this.#random.pick(characters)).join("");
  }

  #string(text: string): number[] {
    if (this.#random.chance(0.5)) return [...integer(0, 7, text.length), ...Buffer.from(text)];
    const bits = Array.from(text, (character) => codes[character]).join("");
    const bytes = (bits.match(/.{1,8}/g) ?? []).map((byte) => Number.parseInt(byte.padEnd(8, "1"), 2));
    return [...integer(0x80, 7, bytes.length), ...bytes];
  }

  #evict(): void {
    const size = () => this.#table.reduce((bytes, [name, value]) => bytes + name.length + value.length + 32, 0);
    while (size() > this.#tableBytesMax) this.#table.pop();
  }
}

function integer(flags: number, prefixBits: number, value: number): number[] {
  const mask = 2 ** prefixBits - 1;
  if (value < mask) return [flags | value];
  const bytes = [flags | mask];
  let rest = value - mask;
  for (; rest >= 128; rest >>= 7) bytes.push(128 | (rest & 127));
  return [...bytes, rest];
}
