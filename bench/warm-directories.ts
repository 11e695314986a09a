// Data directories with a fully grown journal, reused across loads so that journal growth is not
// measured. Each load still gets a new broker process and topic.

import { appendFileSync, mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { defaults, serverConfigTable } from "@varve/model";
import { spawnBroker } from "./broker-process.ts";
import { startCluster } from "./cluster-processes.ts";

const config = defaults(serverConfigTable);
/** Each file starts at 1 MiB. */
const journalBytesMin = config["journal.files"] * 1_048_576;
const growMsMax = 60_000;
const pollMs = 50;

/** Waits until the journal of a data directory has all its files. @throws after a minute. */
export async function journalGrown(dataDirectory: string, bytesMin: number = journalBytesMin): Promise<void> {
  const journal = join(dataDirectory, "journal");
  const deadlineMs = performance.now() + growMsMax;
  for (;;) {
    const bytes = sizeOf(journal);
    if (bytes >= bytesMin) return;
    if (performance.now() > deadlineMs)
      throw new Error(`${journal} holds ${bytes} bytes after ${growMsMax} ms, less than ${bytesMin}`);
    await delay(pollMs);
  }
}

/** Extends the journal of a stopped broker to the size it reaches under load. */
function fillJournal(dataDirectory: string): void {
  const journal = join(dataDirectory, "journal");
  for (const name of readdirSync(journal).sort().slice(1)) {
    const path = join(journal, name);
    const piece = new Uint8Array(65_536);
    for (let left = config["journal.file.bytes"] - statSync(path).size; left > 0; left -= piece.length) {
      appendFileSync(path, piece, { flush: left <= piece.length });
    }
  }
}

function sizeOf(directory: string): number {
  try {
    return readdirSync(directory).reduce((sum, name) => sum + statSync(join(directory, name)).size, 0);
  } catch {
    // The directory does not exist yet.
    return 0;
  }
}

const brokerDirectories = new Map<string, Promise<string>>();
const clusterDirectories = new Map<string, Promise<string>>();

/** The shared broker data directory under `directory`. It is deleted when this process exits. */
export function warmBrokerDirectory(directory: string): Promise<string> {
  return getOrCreate(brokerDirectories, directory, async (dataDirectory) => {
    const broker = await spawnBroker({ directory, dataDirectory });
    await journalGrown(dataDirectory);
    await broker.end("SIGTERM");
    fillJournal(dataDirectory);
  });
}

/** The same for a three-node cluster. */
export function warmClusterDirectory(directory: string): Promise<string> {
  return getOrCreate(clusterDirectories, directory, async (dataDirectory) => {
    const cluster = await startCluster({ directory, dataDirectory });
    await Promise.all(cluster.nodeDirectories.map((nodeDirectory) => journalGrown(nodeDirectory)));
    await cluster.end();
    cluster.nodeDirectories.forEach(fillJournal);
  });
}

/** Call after a failed load, so that the next one gets a clean directory. */
export function discardWarmDirectories(directory: string): void {
  brokerDirectories.delete(directory);
  clusterDirectories.delete(directory);
}

function getOrCreate(
  known: Map<string, Promise<string>>,
  directory: string,
  fill: (dataDirectory: string) => Promise<void>,
): Promise<string> {
  const pending = known.get(directory) ?? create(directory, fill);
  known.set(directory, pending);
  return pending;
}

async function create(directory: string, fill: (dataDirectory: string) => Promise<void>): Promise<string> {
  const dataDirectory = mkdtempSync(join(directory || tmpdir(), "varve-bench-home-"));
  process.once("exit", () => rmSync(dataDirectory, { recursive: true, force: true }));
  await fill(dataDirectory);
  return dataDirectory;
}
