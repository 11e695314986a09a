// The resident memory of this process.

/** Undefined while the process is out of descriptors, since Node reads a file for it. */
export function residentBytes(): number | undefined {
  try {
    return process.memoryUsage.rss();
  } catch {
    return undefined;
  }
}
