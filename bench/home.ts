// A data directory that all loads of one bench share, so that none of them runs beside the making of the journal's files: a fresh broker
// grows them under its first load. Each load has a broker process of its own on it, and a topic of its own, which is deleted afterwards.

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
export async function journalGrown(dataFolder: string, bytesMin: number = journalBytesMin): Promise<void> {
  const folder = join(dataFolder, "journal");
  const giveUpMs = performance.now() + growMsMax;
  for (;;) {
    const bytes = sizeOf(folder);
    if (bytes >= bytesMin) return;
    if (performance.now() > giveUpMs) throw new Error(`${folder} holds ${bytes} bytes after ${growMsMax} ms, less than ${bytesMin}`);
    await delay(pollMs);
  }
}

/** Extends the journal of a stopped broker to the size it reaches under load. */
function fillJournal(dataFolder: string): void {
  const folder = join(dataFolder, "journal");
  for (const name of readdirSync(folder).sort().slice(1)) {
    const path = join(folder, name);
    const piece = new Uint8Array(65_536);
    for (let left = config["journal.file.bytes"] - statSync(path).size; left > 0; left -= piece.length) {
      appendFileSync(path, piece, { flush: left <= piece.length });
    }
  }
}

function sizeOf(folder: string): number {
  try {
    return readdirSync(folder).reduce((sum, name) => sum + statSync(join(folder, name)).size, 0);
  } catch {
    // Not there yet.
    return 0;
  }
}

const homes = new Map<string, Promise<string>>();
const clusterHomes = new Map<string, Promise<string>>();

/** @returns the data directory below `folder`; it is removed when this process ends. */
export function homeIn(folder: string): Promise<string> {
  return remembered(homes, folder, async (dataFolder) => {
    const broker = await spawnBroker({ folder, dataFolder });
    await journalGrown(dataFolder);
    await broker.end("SIGTERM");
    fillJournal(dataFolder);
  });
}

/** As `homeIn`, of a cluster: see cluster-processes.ts. */
export function clusterHomeIn(folder: string): Promise<string> {
  return remembered(clusterHomes, folder, async (dataFolder) => {
    const cluster = await startCluster({ folder, dataFolder });
    await Promise.all(cluster.nodeFolders.map((nodeFolder) => journalGrown(nodeFolder)));
    await cluster.end();
    cluster.nodeFolders.forEach(fillJournal);
  });
}

/** A load failed: the next one gets a directory that knows nothing of it. */
export function leaveHome(folder: string): void {
  homes.delete(folder);
  clusterHomes.delete(folder);
}

function remembered(known: Map<string, Promise<string>>, folder: string, fill: (dataFolder: string) => Promise<void>): Promise<string> {
  const home = known.get(folder) ?? make(folder, fill);
  known.set(folder, home);
  return home;
}

async function make(folder: string, fill: (dataFolder: string) => Promise<void>): Promise<string> {
  const dataFolder = mkdtempSync(join(folder || tmpdir(), "varve-bench-home-"));
  process.once("exit", () => rmSync(dataFolder, { recursive: true, force: true }));
  await fill(dataFolder);
  return dataFolder;
}
