// The contract suites of the ports, run on their Node implementations: real time, real files.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Clock } from "@varve/runtime";
import {
  clockContract,
  compressionContract,
  diskContract,
  entropyContract,
  keyValueStoreContract,
  type Rig,
  tcpContract,
} from "@varve/runtime/contract";
import { DataPath, nodeClock, nodeCompression, nodeDisk, nodeEntropy, nodeStores, nodeTcp } from "@varve/runtime/node";

/** Makes the port in a directory of its own, which is gone afterwards. */
function inDirectory<Port>(make: (directory: string) => Port): Rig<Port> {
  return async (script: (port: Port, clock: Clock) => Promise<void>) => {
    const directory = mkdtempSync(join(tmpdir(), "varve-contract-"));
    try {
      await script(make(directory), nodeClock);
    } finally {
      rmSync(directory, { recursive: true });
    }
  };
}

clockContract("node", (script) => script(nodeClock, nodeClock));
entropyContract("node", nodeEntropy);
compressionContract("node", () => nodeCompression);
diskContract("node", inDirectory(nodeDisk), process.platform === "win32");
diskContract(
  "node, on the native data path if available",
  inDirectory((directory) => nodeDisk(directory, new DataPath("auto", console))),
  process.platform === "win32",
);
keyValueStoreContract("node", inDirectory(nodeStores));
tcpContract("node", (script) => script({ server: nodeTcp, client: nodeTcp, listenAddress: "127.0.0.1:0" }, nodeClock));
