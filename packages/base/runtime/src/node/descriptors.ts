// How many file descriptors this process may hold, and how many it holds.

import { readdirSync, readFileSync } from "node:fs";

interface Report {
  readonly userLimits?: { readonly open_files?: { readonly soft: number | "unlimited" } };
}

/**
 * Returns the process's soft limit on file descriptors, which Node raises to the hard limit at startup. Undefined
 * when unlimited or unknown.
 */
export function descriptorLimit(): number | undefined {
  const limit = Number(softLimit());
  return Number.isFinite(limit) ? limit : undefined;
}

function softLimit(): number | string | undefined {
  if (process.platform === "win32") return undefined;
  try {
    return /^Max open files +(\d+)/m.exec(readFileSync("/proc/self/limits", "latin1"))?.[1];
  } catch {
    // No procfs, as on macOS. A report with the network blocks on a reverse DNS look-up for each socket.
    const reporter: NodeJS.ProcessReport & { excludeNetwork?: boolean } = process.report;
    const { excludeNetwork = false } = reporter;
    reporter.excludeNetwork = true;
    const report = reporter.getReport() as Report;
    reporter.excludeNetwork = excludeNetwork;
    return report.userLimits?.open_files?.soft;
  }
}

/**
 * Counts the process's open file descriptors; undefined where the platform does not list them.
 * @param limit the result if none is left for the listing.
 */
export function openDescriptors(limit: number | undefined): number | undefined {
  try {
    // The listing itself holds one.
    return readdirSync("/dev/fd").length - 1;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EMFILE" ? limit : undefined;
  }
}
