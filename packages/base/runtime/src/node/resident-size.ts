// The resident memory of this process.

/**
 * Returns the process's resident memory. Undefined while it is out of file descriptors, since Node reads a file
 * for that.
 */
export function residentBytes(): number | undefined {
  try {
    return process.memoryUsage.rss();
  } catch {
    return undefined;
  }
}
