// The scenarios of JmsScenarios.java against three Varve nodes and against Artemis. Needs VARVE_TEST_PEERS=1, a JDK
// and Maven. docs/reference/amqp-1.0.md lists the differences.

import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import { qpidJmsClassPath, quickJvm, startArtemis } from "../../../../../test/peers/artemis.ts";
import { Subprocess } from "../../../../../test/peers/subprocess.ts";
import { startProtocolCluster } from "../../../../../test/support/processes/protocol-cluster.ts";

const common = {
  bodies: "[text, null, 7, Short:8, Character:c, [9], null]",
  properties:
    "[Boolean:true, Byte:1, Short:2, Integer:3, Long:4, Float:5.0, Double:6.0, String:7, " +
    "type, correlation, replies, 7, 1, true, true, true]",
  clientAcknowledge: "[b*]",
  prefetch: "[b, c]",
  pull: "[null, null, a, b]",
  transactedSend: "[[], [a, b]]",
  transactedReceive: "[a, 2, [b*], [a]]",
  selectorAndBrowser: "[[1, 20, 3, 4], [20, 3, 4], [1]]",
  temporaryQueue: "[[named, anonymous], InvalidDestinationException]",
  temporaryTopic: "[[named, anonymous], none]",
  noLocal: "other",
  durable: "[kept, [new], InvalidDestinationException]",
  shared: "[[a, b, c], [a, b, c], JMSException, none]",
  delayAndExpiry: "[delayed, true]",
  groups: "[0, 1, 2, 3, 4]",
  large: "true",
  clientId: "InvalidClientIDException",
};

const expectations = {
  Artemis: {
    ...common,
    // A send creates a lasting queue with the name of the deleted temporary one.
    temporaryQueue: "[[named, anonymous], none]",
    // It reports no error for an unsubscribe while another connection receives.
    shared: "[[a, b, c], [a, b, c], none, none]",
  },
  Varve: {
    ...common,
    // A container id need not be unique.
    clientId: "none",
  },
};

async function observe(ports: readonly number[]): Promise<Record<string, string>> {
  const source = join(import.meta.dirname, "JmsScenarios.java");
  await using java = new Subprocess("java", [
    ...quickJvm,
    "-cp",
    await qpidJmsClassPath(),
    source,
    ...ports.map(String),
  ]);
  const lines = (await java.output()).matchAll(/^scenario (\w+) (.*)$/gm);
  return Object.fromEntries(Array.from(lines, ([, name, observed]) => [name, observed]));
}

describe.each(["Varve", "Artemis"] as const)("%s", (server) => {
  let observed: Record<string, string>;
  beforeAll(async () => {
    await using peer = server === "Varve" ? await startProtocolCluster({ enable: ["amqp"] }) : await startArtemis();
    observed = await observe("ports" in peer ? peer.ports.amqp : [peer.port, peer.port, peer.port]);
  }, 600_000);

  test.each(Object.entries(expectations[server]))("%s", (scenario, expected) => {
    expect(observed[scenario]).toBe(expected);
  });
});
