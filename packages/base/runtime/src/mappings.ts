// Recognizes views of mapped files, so that code on their way to a socket can avoid reading them.

const mappedBuffers = new WeakSet<ArrayBufferLike>();

/** For implementations of `DiskFile.map`. */
export function markMapped(buffer: ArrayBufferLike): void {
  mappedBuffers.add(buffer);
}

export function isMapped(bytes: Uint8Array): boolean {
  return mappedBuffers.has(bytes.buffer);
}
