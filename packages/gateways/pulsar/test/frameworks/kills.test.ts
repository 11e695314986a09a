// Pulsar's Java client with a Key_Shared subscription and named producers, while nodes and consumers are killed.
// Needs VARVE_TEST_PEERS=1, a JDK and Maven.

import { join } from "node:path";
import { createInterface } from "node:readline";
import { test } from "vitest";
import { quickStart } from "../../../../../test/peers/kafka/jvm.ts";
import { pulsarClassPath } from "../../../../../test/peers/pulsar/standalone.ts";
import { Subprocess } from "../../../../../test/peers/subprocess.ts";
import {
  messageCount,
  queueKillsMsMax,
  runQueueServiceKills,
} from "../../../../../test/support/protocols/queue-service-kills.ts";

const topic = "orders";

test("no message is lost, doubled or reordered, and none returns after its ack", {
  timeout: queueKillsMsMax,
}, async () => {
  const source = join(import.meta.dirname, "clients/Remote.java");
  await using java = new Subprocess("java", [...quickStart, "-cp", await pulsarClassPath("client"), source]);
  const calls = new Map<string, PromiseWithResolvers<string[]>>();
  createInterface(java.child.stdout).on("line", (line) => {
    const [id = "", outcome, ...results] = line.split("\t");
    if (outcome === "ok") calls.get(id)?.resolve(results);
    else calls.get(id)?.reject(new Error(results[0]));
    calls.delete(id);
  });
  let lastId = 0;

  async function open(address: string) {
    const client = ++lastId;
    const call = (...fields: string[]) => {
      const [id, response] = [String(++lastId), Promise.withResolvers<string[]>()];
      calls.set(id, response);
      java.child.stdin.write(`${[id, client, ...fields].join("\t")}\n`);
      return response.promise;
    };
    await call("open", address, topic);
    return {
      send: async (key: string, bodies: readonly string[]) => void (await call("send", key, ...bodies)),
      receive: async () =>
        (await call("receive")).map((result) => {
          const [body = "", copyId = ""] = result.split("@");
          return { body, copyId };
        }),
      ack: async () => (await call("ack")).map((result) => result === "true"),
      kill: async () => void (await call("kill")),
    };
  }

  await runQueueServiceKills({
    protocol: "pulsar",
    isDeduplicated: true,
    // A Java client takes two seconds to shut down.
    repeatEvery: messageCount < 10_000 ? 4 : 100,
    async create({ varve }) {
      await varve.admin.createTopics([{ name: topic, partitions: 1, config: { "pulsar.deduplication.enable": true } }]);
      return topic;
    },
    producer: open,
    consumer: open,
  });
});
