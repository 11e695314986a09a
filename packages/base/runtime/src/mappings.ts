// Recognizes views that stand for a range of a file. Such a view has no content until it is loaded,
// since a socket takes the bytes straight from the file.

const loaders = new WeakMap<ArrayBufferLike, () => boolean>();

/**
 * Marks a buffer as standing for a range of a file, for implementations of `CachedPages.map`.
 * @param load gives the buffer its content when `loadMapped` is called.
 */
export function markMapped(buffer: ArrayBufferLike, load: () => boolean): void {
  loaders.set(buffer, load);
}

export function isMapped(bytes: Uint8Array): boolean {
  return loaders.has(bytes.buffer);
}

/**
 * Fills a view that so far only stands for a file range, by memory-mapping that range. It is for a transport that
 * cannot use sendfile. Only the kernel may then read the view: in user space, a page that fails to load ends the
 * process.
 * @returns false if the view is unusable.
 */
export function loadMapped(bytes: Uint8Array): boolean {
  return loaders.get(bytes.buffer)?.() ?? true;
}
