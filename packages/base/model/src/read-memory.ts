// The kinds of memory in which a read may return batches.

/**
 * - `owned`: ordinary memory, which the caller may keep.
 * - `pooled`: a chunk may be leased, and the caller releases each chunk once.
 * - `mapped`: as `pooled`, but a chunk may also map a file. This is for callers that only pass the
 *   bytes to a socket, which takes them from the file: the chunk itself has no content.
 *   A mapped chunk starts exactly at the requested offset, and holds no empty batch.
 */
export type ReadMemory = "owned" | "pooled" | "mapped";
