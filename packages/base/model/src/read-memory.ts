// The kinds of memory in which a read may return batches.

/**
 * The kind of memory in which a log read returns its buffers of batches. `owned` is ordinary memory, which the
 * caller may keep. `pooled` buffers may be reference-counted, and the caller releases each once. `mapped` is like
 * `pooled`, but a buffer may also stand for a range of a file. This is for callers that only pass the bytes to a
 * socket, which takes them from the file: the buffer itself has no content. A mapped buffer starts exactly at the
 * requested offset, and holds no empty or redriven batch.
 */
export type ReadMemory = "owned" | "pooled" | "mapped";
