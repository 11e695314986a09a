// Drives kcat, with one process per operation.

import { onTestFinished } from "vitest";
import type { Properties } from "../../../peers/kafka/jvm.ts";
import { Subprocess } from "../../../peers/subprocess.ts";
import { type Cluster, logOnFailure } from "../cluster.ts";
import { memberConfig, producerConfig } from "./config.ts";
import { codecs, type Driver, type StoredRecord } from "./driver.ts";

const keyDelimiter = "<key-end>";
const recordDelimiter = "<record-end>";

export function kcat(cluster: Cluster, args: readonly string[], config: Properties = {}): Subprocess {
  const properties = Object.entries(config).map(([name, value]) => `-X${name}=${value}`);
  const subprocess = new Subprocess("kcat", ["-b", cluster.bootstrap, "-m60", ...properties, ...args]);
  logOnFailure("kcat", subprocess);
  onTestFinished(() => subprocess.stop("SIGKILL"));
  return subprocess;
}

export function kcatDriver(cluster: Cluster): Driver {
  return {
    codecs,
    groupProtocols: ["eager", "cooperative"],
    ignoresTimestamps: true,

    async producer(topic, options) {
      // -E keeps kcat running when a connection drops; -Z sends empty fields as null.
      const args = ["-P", "-E", "-Z", "-t", topic, "-p0", "-K", keyDelimiter, "-D", recordDelimiter];
      let producer: Subprocess;
      return {
        async send(records) {
          // Headers are arguments, so those of the first record apply to all.
          const headers = records[0]!.headers.map(([name, value]) => `-H${name}=${value}`);
          producer ??= kcat(cluster, [...args, ...headers], producerConfig("librdkafka", options));
          const input = records.map(({ key, value }) => `${key ?? ""}${keyDelimiter}${value ?? ""}${recordDelimiter}`);
          producer.child.stdin.write(input.join(""), "latin1");
        },
        close: () => producer.output(),
      };
    },

    async read(topic, offset, count) {
      const args = ["-C", "-J", "-t", topic, "-p0", `-o${offset}`, `-c${count}`];
      return parseRecords(await kcat(cluster, args, { "check.crcs": true }).output());
    },

    async offsetForTime(topic, timestamp) {
      return Number(/offset (\S+)/.exec(await kcat(cluster, ["-Q", "-t", `${topic}:0:${timestamp}`]).output())![1]);
    },

    async join(topic, group, protocol) {
      const member = kcat(cluster, ["-J", "-u", "-E", "-G", group, topic], memberConfig("librdkafka", group, protocol));
      return {
        state: async () => ({
          partitions: parseAssignment(member.stderr),
          values: parseRecords(member.stdout).map(({ value }) => value),
        }),
        close: () => member.stop("SIGTERM"),
      };
    },
  };
}

function parseRecords(output: string): StoredRecord[] {
  const completeLines = output.split("\n").slice(0, -1);
  return completeLines.map((line) => {
    const { offset, ts, key, payload, headers = [] } = JSON.parse(line);
    const pairs = Array.from({ length: headers.length / 2 }, (_, index) => headers.slice(2 * index, 2 * index + 2));
    return { offset, timestamp: ts, key, value: payload, headers: pairs };
  });
}

/** Replays log lines such as `% Group g rebalanced (memberid m): assigned: t [0], t [1]`. */
function parseAssignment(log: string): number[] {
  let owned = new Set<number>();
  for (const [line] of log.matchAll(/% Group .* rebalanced.*\n/g)) {
    const listed = new Set(line.matchAll(/\[(\d+)\]/g).map((match) => Number(match[1])));
    owned = line.includes("revoke") ? owned.difference(listed) : owned.union(listed);
  }
  return [...owned];
}
