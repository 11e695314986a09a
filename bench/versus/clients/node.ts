// Runs jobs with a Node client library, in a process of its own with default V8 flags.

import { join } from "node:path";
import { Subprocess } from "../../../test/peers/subprocess.ts";
import { type Client, clientOf, type NodeClientName } from "./client.ts";

export function startNodeClient(name: NodeClientName): Client {
  return clientOf(
    name,
    new Subprocess(process.execPath, [join(import.meta.dirname, "node-worker.ts"), name]),
    JSON.stringify,
  );
}
