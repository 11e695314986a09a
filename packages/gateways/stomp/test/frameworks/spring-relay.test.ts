// Varve as the broker behind Spring's STOMP relay. Needs VARVE_TEST_PEERS=1, a JDK and Maven.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { fetchJars, quickStart } from "../../../../../test/peers/kafka/jvm.ts";
import { Subprocess } from "../../../../../test/peers/subprocess.ts";
import { startProtocolCluster } from "../../../../../test/support/processes/protocol-cluster.ts";

const sources = join(import.meta.dirname, "spring-relay");

test("a browser's session gets what the application sends to a topic and to its own queue", {
  timeout: 600_000,
}, async () => {
  const classPath = join(await fetchJars(readFileSync(join(sources, "pom.xml"))), "*");
  await using cluster = await startProtocolCluster({ enable: ["stomp"], nodes: 1 });
  const program = [join(sources, "Relay.java"), String(cluster.ports.stomp[0])];
  await using java = new Subprocess("java", [...quickStart, "-cp", classPath, ...program]);
  expect((await java.output()).trim().split("\n")).toEqual([
    "CONNECTED",
    "RECEIPT",
    "sub-0 /topic/prices.tea 9.50",
    "RECEIPT",
    "sub-1 /queue/errors-user1 sold out",
    "RECEIPT",
  ]);
});
