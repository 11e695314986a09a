// The fixture of the mirror scenarios: several clusters in one simulated world, on virtual time.

import { connect } from "@varve/client";
import { defaults, serverConfigTable, supportedFeatureLevels, uuidToText } from "@varve/model";
import { blockingHashing, nodeCompression } from "@varve/runtime/node";
import { type ProtocolModules, startServer } from "@varve/server";
import { batchedTurn, createWorld, noFaults } from "@varve/sim";
import { serveKafka } from "@varve/transport-kafka";
import { Mirrors } from "../../src/index.ts";

const settings = {
  "journal.file.bytes": 1_048_576,
  "disk.free.bytes": 0,
  "data.dir": "",
  "http.listener": "",
  "mirror.allowed.hosts": ["*.test"],
  "offsets.topic.num.partitions": 2,
  "transaction.state.log.num.partitions": 2,
  "share.coordinator.state.topic.num.partitions": 2,
  "catalog.topic.num.partitions": 2,
  "broker.session.timeout.ms": 3_000,
  "broker.heartbeat.interval.ms": 600,
  "controller.quorum.election.timeout.ms": 1_500,
};
/** Of any one wait. */
const waitMsMax = 300_000;

export function twoSiteWorld(seed = 1, faults = noFaults, protocols?: ProtocolModules, morePorts = {}) {
  const unhandledRejections = (listener) => {
    process.on("unhandledRejection", listener);
    return () => process.off("unhandledRejection", listener);
  };
  const turn = batchedTurn(setImmediate);
  const world = createWorld({ seed, faults, turn, compression: nodeCompression, unhandledRejections });
  const run = <T>(promise: Promise<T>) => world.run(promise, waitMsMax);

  /** Repeats `check` until it passes. */
  async function eventually(check: () => unknown): Promise<void> {
    for (const endMs = world.nowMs + waitMsMax; ; await world.runFor(500)) {
      try {
        return void (await check());
      } catch (error) {
        if (world.nowMs > endMs || error.name === "SimulationError") throw error;
      }
    }
  }

  async function site(name: string, { nodes = 1, config = {}, superUser = undefined, kafka = false } = {}) {
    const ids = Array.from({ length: nodes }, (_, at) => at + 1);
    const hostOf = (id: number) => `${name}${id}.test`;
    const clusterId = uuidToText(new TextEncoder().encode(`cluster ${name}`.padEnd(16)));
    const servers = new Map();
    const start = async (id: number) => {
      const ports = world.node(hostOf(id)).boot();
      const own = {
        ...defaults(serverConfigTable),
        ...settings,
        ...(superUser && { "access.control": "enforce", "super.users": [`User:${superUser.username}`] }),
        ...config,
        "node.id": id,
        "cluster.id": clusterId,
        listener: [`${hostOf(id)}:7070`],
        "kafka.listener": kafka ? [`${hostOf(id)}:9092`] : [],
        "cluster.listener": `${hostOf(id)}:7071`,
        "controller.quorum.voters": nodes === 1 ? [] : ids.map((one) => `${one}@${hostOf(one)}:7071`),
      };
      const more = {
        loadNetwork: async () => ports.network,
        kafkaTransport: { serveKafka },
        mirror: { Mirrors },
        protocols,
        ...morePorts,
        security: { hashing: blockingHashing, superUserPassword: superUser?.password },
      };
      const fatal = (_, error) =>
        world.after(0, () => {
          throw error;
        });
      servers.set(id, await startServer(own, { ...ports, ...more }, { fatal }, new AbortController().signal));
    };
    await run(Promise.all(ids.map(start)));
    await eventually(() => {
      const images = ids.map((id) => servers.get(id).view.broker.metadata.image);
      if (
        images.some(
          (image) =>
            image.featureLevel < Math.min(supportedFeatureLevels.max, config["feature.level.max"] ?? Infinity) ||
            (superUser && image.users.size === 0),
        )
      )
        throw new Error("starting");
    });
    const { ports } = world.node(`${name}-client`);
    const addresses = ids.map((id) => `${hostOf(id)}:7070`);
    const connectAs = (auth) =>
      run(connect(addresses, { auth, onWarning() {}, ports: { ...ports, hashing: blockingHashing } }));
    const varve = await connectAs(superUser);
    return {
      varve,
      admin: varve.admin,
      mirrors: varve.admin.mirrors,
      url: `varve://${addresses.join()}`,
      kafkaUrl: `kafka://${hostOf(1)}:9092`,
      ids,
      hosts: ids.map(hostOf),
      run,
      connectAs,
      views: () => ids.map((id) => servers.get(id).view.broker),
      sleep: (ms: number) => new Promise<void>((resolve) => ports.clock.setTimer(ms, resolve)),
      machine: (id: number) => world.node(hostOf(id)),
      start: (id: number) => run(start(id)),
      status: async () => (await run(varve.admin.mirrors.list()))[0],
      /** Committed records, unless `isolation` says otherwise. */
      async read(topic: string, isolation = "read-committed") {
        const records = await run(
          Array.fromAsync(varve.consume(topic, { from: "earliest", until: "end", isolation, includeRedriven: true })),
        );
        return records
          .map((record) => ({
            partition: record.partition,
            offset: record.offset,
            key: record.keyText(),
            value: record.text(),
          }))
          .sort((one, other) => one.partition - other.partition || one.offset - other.offset);
      },
      async offsetsOf(groupId: string) {
        return (await run(varve.admin.groups.offsets(groupId))).map(({ topic, partition, offset }) => ({
          topic,
          partition,
          offset,
        }));
      },
    };
  }

  /** Separates the first hosts from the second. */
  function cut(some: readonly string[], others: readonly string[]): void {
    for (const one of some) for (const other of others) world.network.cut(one, other);
  }

  return { world, run, eventually, site, cut, [Symbol.dispose]: () => world[Symbol.dispose]() };
}

export const values = (count: number, prefix = "v", partition = 0) =>
  Array.from({ length: count }, (_, at) => ({ value: `${prefix}${at}`, partition }));
