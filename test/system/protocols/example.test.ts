// Runs examples/telemetry.ts against three nodes, with MQTT and NATS on different ones.

import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { startProtocolCluster } from "../../support/processes/protocol-cluster.ts";

test("an MQTT message reaches NATS and Kafka, and a replay brings it back to MQTT", async ({ signal }) => {
  const settings = { "gateway.routes": "plant/#=telemetry" };
  await using cluster = await startProtocolCluster({ enable: ["mqtt", "nats"], hasKafka: true, settings });
  const env = {
    VARVE_BOOTSTRAP: cluster.bootstrap,
    KAFKA_BOOTSTRAP: cluster.kafkaBootstrap,
    MQTT_ADDRESS: cluster.protocolAddresses.mqtt[0],
    NATS_ADDRESS: cluster.protocolAddresses.nats[1],
  };
  const example = join(import.meta.dirname, "../../../examples/telemetry.ts");
  const { stdout } = await promisify(execFile)(process.execPath, [example], { env, signal });
  expect(stdout.trim().split("\n")).toEqual([
    "NATS got plant.7.heat: 21.5",
    "Kafka got plant/7/heat: 21.5",
    "MQTT got the replay of plant/7/heat: 21.5",
  ]);
});
