// Reusable memory for copies of outgoing messages. With a new buffer per message, V8 would mark the
// application's whole heap after every 64 MB sent.

const blockBytes = 65_536;
const spareBlocksMax = 64;

const spare: ArrayBufferLike[] = [];

/** @returns the concatenated parts, in views of blocks. */
export function copyToBlocks(parts: readonly Uint8Array[]): readonly Uint8Array[] {
  const blocks: Uint8Array[] = [];
  let filled = blockBytes;
  for (const part of parts) {
    for (let at = 0; at < part.length; ) {
      if (filled === blockBytes) {
        blocks.push(new Uint8Array(spare.pop() ?? new ArrayBuffer(blockBytes)));
        filled = 0;
      }
      const count = Math.min(part.length - at, blockBytes - filled);
      blocks.at(-1)!.set(count === part.length ? part : part.subarray(at, at + count), filled);
      filled += count;
      at += count;
    }
  }
  if (filled < blockBytes) blocks.push(blocks.pop()!.subarray(0, filled));
  return blocks;
}

/** Nothing may read the blocks afterwards. */
export function recycleBlocks(blocks: readonly Uint8Array[]): void {
  for (const { buffer } of blocks) if (spare.length < spareBlocksMax) spare.push(buffer);
}
