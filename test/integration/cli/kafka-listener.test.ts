// `varve server --kafka-listener` as a real process.

import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect as connectTcp } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@varve/client";
import { expect, onTestFinished, test } from "vitest";
import { kafkaBrokers } from "../../support/clients/kafka-client.ts";
import { varve } from "../../support/processes/server-process.ts";
import { freeAddresses, VersionedNode } from "../../support/processes/versioned-node.ts";

function newNode(): VersionedNode {
  const directory = mkdtempSync(join(tmpdir(), "varve-kafka-listener-"));
  const node = new VersionedNode({ "data-dir": directory, listener: "127.0.0.1:0" });
  onTestFinished(async () => {
    await node.stop("SIGKILL");
    rmSync(directory, { recursive: true, force: true });
  });
  return node;
}

test("each Kafka listener advertises its own address, holds its port, and closes on shutdown", {
  timeout: 120_000,
}, async () => {
  const [first, second] = (await freeAddresses(2)) as [string, string];
  const port = Number(second.split(":")[1]);
  const node = newNode();
  await node.start(varve, {
    "kafka-listener": `${first},${second}`,
    "advertised-kafka-listener": `${first},localhost:${port}`,
  });
  const idleClosed = once(connectTcp(port, "127.0.0.1").resume(), "close");
  expect([await kafkaBrokers(first), await kafkaBrokers(second)]).toEqual([first, `localhost:${port}`]);

  await expect(newNode().start(varve, { "kafka-listener": first })).rejects.toThrow(
    /exit code 69: .*cannot listen on .*EADDRINUSE/s,
  );
  const sdkError = () => connect(first, { requestTimeoutMs: 500 }).catch(String);
  await expect.poll(sdkError, { timeout: 30_000 }).toContain("Is this a port for HTTP, Kafka");

  await node.stop("SIGTERM");
  await idleClosed;
  expect(node.exit).toMatch(/^exit code 0:/);
});
