// Hashes a job id to the 96 bits that are stored in its place. The rounds are those of Austin Appleby's
// MurmurHash3 (x86, 128 bits), but the last block is padded with zeros and mixed like the others.

import type { JobIdHash } from "@varve/api";
import { avalanche, rotate } from "@varve/model";

const factors = [0x239b961b, 0xab0e9789, 0x38b34ae5, 0xa1e38b93];
const addends = [0x561ccd1b, 0x0bcaa747, 0x96cd1c35, 0x32ac3b17];
const lanes = new Int32Array(4);

/**
 * Hashes a job id to the 96 bits that are stored in its place.
 * @param seed differs between groups, so that one id has unrelated hashes in them.
 */
export function hashJobId(id: Uint8Array, seed: number): JobIdHash {
  lanes.fill(seed);
  for (let block = 0; block < id.length; block += 16) {
    for (let lane = 0; lane < 4; lane += 1) {
      let word = 0;
      for (let at = Math.min(id.length, block + 4 * lane + 4) - 1; at >= block + 4 * lane; at -= 1)
        word = (word << 8) | id[at]!;
      const next = (lane + 1) & 3;
      const mixed = Math.imul(rotate(Math.imul(word, factors[lane]!), 15 + lane), factors[next]!);
      lanes[lane] = Math.imul(rotate(lanes[lane]! ^ mixed, 19 - 2 * lane) + lanes[next]!, 5) + addends[lane]!;
    }
  }
  for (let lane = 0; lane < 4; lane += 1) lanes[lane]! ^= id.length;
  spread();
  for (let lane = 0; lane < 4; lane += 1) lanes[lane] = avalanche(lanes[lane]!);
  spread();
  return { high: lanes[0]!, middle: lanes[1]!, low: lanes[2]! };
}

export function isSameId(one: JobIdHash, other: JobIdHash): boolean {
  return one.high === other.high && one.middle === other.middle && one.low === other.low;
}

function spread(): void {
  lanes[0]! += lanes[1]! + lanes[2]! + lanes[3]!;
  for (let lane = 1; lane < 4; lane += 1) lanes[lane]! += lanes[0]!;
}
