// Copies a stopped server's data directory, and puts the copy back later.

import { DiskError, type StoreOperation } from "@varve/runtime";
import type { SimNode } from "@varve/sim";
import type { SupervisedServer } from "../supervised-server.ts";
import type { SmallCluster } from "./small-world.ts";

export interface ColdCopy {
  /** Contents by path, parents first; undefined for a directory. */
  readonly files: ReadonlyMap<string, Uint8Array | undefined>;
  /** The simulator keeps the controller's store outside the file tree. */
  readonly metadata: readonly StoreOperation[];
}

const storePath = "controller/store";

export async function copyOf(
  { world }: Pick<SmallCluster, "world">,
  { node, isController }: SupervisedServer,
): Promise<ColdCopy> {
  if (!isController) return { files: filesOf(node), metadata: [] };
  const { openStore } = node.boot();
  const read = async () => {
    const store = await openStore(storePath);
    return Array.fromAsync(store.entries("", "\uffff"), ([key, value]) => ({ type: "put", key, value }) as const);
  };
  const metadata = await world.run(read(), 60_000);
  node.kill("process");
  return { files: filesOf(node), metadata };
}

export function filesOf({ disk }: SimNode): ColdCopy["files"] {
  const copy = new Map<string, Uint8Array | undefined>();
  const visit = (parent: string): void => {
    for (const name of disk.directory(parent).names()) {
      const path = parent === "" ? name : `${parent}/${name}`;
      try {
        copy.set(path, disk.contents(path).slice());
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        copy.set(path, undefined);
        visit(path);
      }
    }
  };
  visit("");
  return copy;
}

/** Replaces the data directory of a stopped server. Durable when it resolves. */
export async function restore(
  { world }: Pick<SmallCluster, "world">,
  { node }: SupervisedServer,
  copy: ColdCopy,
): Promise<void> {
  node.disk.replace();
  const { disk, openStore } = node.boot();
  const write = async () => {
    for (const [path, bytes] of copy.files) {
      if (bytes === undefined) await disk.makeDirectory(path);
      else {
        const file = await disk.open(path, "create");
        if (bytes.length > 0) await file.write(bytes, 0);
        await file.sync();
        await file.close();
      }
    }
    for (const [path, bytes] of copy.files) if (bytes === undefined) await disk.syncDirectory(path);
    await disk.syncDirectory("");
    if (copy.metadata.length === 0) return;
    await (await openStore(storePath)).write(copy.metadata);
  };
  await world.run(write(), 60_000);
  node.kill("process");
}
