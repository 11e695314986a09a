// Three broker processes that serve the console, for the tests of one file.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { adminCredentials, openSecurity } from "@varve/cli";
import { connect } from "@varve/client";
import { gatewayUrlOf, kafkaBootstrapOf, LocalCluster } from "@varve/local-cluster";
import { afterAll } from "vitest";
import { bareEnvironment, varve as program } from "../../../../../test/support/processes/server-process.ts";

export async function startNodes({ isSecure = false, brokers = 3, hasKafka = false, environment = {} } = {}) {
  const directory = mkdtempSync(join(tmpdir(), "varve-console-"));
  const settings = {
    VARVE_LOG_LEVEL: "error",
    VARVE_OFFSETS_TOPIC_NUM_PARTITIONS: "3",
    VARVE_SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS: "1",
    VARVE_PROFILES_FILE: join(directory, "profiles.json"),
    ...environment,
  };
  const cluster = await LocalCluster.open({
    folder: join(directory, "data"),
    brokers,
    areRolesApart: false,
    openSecurity,
    port: 0,
    gatewayPort: 0,
    ...(hasKafka && { kafkaPort: 0 }),
    isSecure,
    program: { file: process.execPath, args: [program], environment: { ...bareEnvironment(), ...settings } },
    isPretty: false,
    tell: () => {},
    say: () => {},
  });
  const stop = async () => {
    await cluster.stop(0);
    rmSync(directory, { recursive: true, force: true });
  };
  try {
    const signal = AbortSignal.timeout(60_000);
    cluster.supervisor.start();
    await cluster.supervisor.whenServing(signal);
    const varve = await connect(
      cluster.bootstrap,
      cluster.security === undefined ? {} : await adminCredentials(cluster.security, signal),
    );
    afterAll(async () => {
      await varve.close();
      await stop();
    });
    const urls = cluster.layout.nodes.map((node) => gatewayUrlOf(cluster.layout, node)!);
    const { bootstrap, supervisor, layout } = cluster;
    /** `url` is that of node 1. */
    return { varve, bootstrap, kafkaBootstrap: kafkaBootstrapOf(layout), supervisor, url: cluster.gatewayUrl!, urls };
  } catch (error) {
    await stop();
    throw error;
  }
}

const cities = ["Lisbon", "Oslo", "Kyoto", "Austin", "Nairobi"];

export function orders(count: number, first = 0) {
  return Array.from({ length: count }, (_, at) => {
    const id = first + at;
    const value = {
      id,
      total: ((id * 7_919) % 20_000) / 100,
      city: cities[id % cities.length],
      items: [{ sku: `A-${100 + (id % 37)}` }],
    };
    return { key: `customer-${(id * 31) % 97}`, value: JSON.stringify(value), headers: { source: "checkout" } };
  });
}
