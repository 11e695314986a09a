// A checkpointed replay into a topic against a plain SDK copy loop, and its memory as the range grows.

import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { connect } from "@varve/client";
import { retry, spawnBroker } from "../broker-process.ts";
import { interleaved, type Row } from "../row.ts";

const partitions = 6;
const program = join(import.meta.dirname, "..", "load", "copy-topic.ts");

export const replay: Row = {
  name: "replay",
  about:
    "replay of 900,000 records of 1 KiB in 6 partitions, fsync: speed against an SDK copy loop, also with a filter on a JSON field that half pass, and memory against a third of the range",
  measures: {
    throughput: { unit: "records/s", goal: { kind: "ratio at least", ratio: 2 } },
    filtered: { unit: "records/s", goal: { kind: "ratio at least", ratio: 1 } },
    "peak memory": { unit: "MB", goal: { kind: "ratio at most", ratio: 1.25 } },
  },
  pairs: 3,
  async open({ directory, isQuick, megabytes = 900 }) {
    const perPartition = isQuick ? 3_000 : 3 * Math.round((megabytes * 1_000) / partitions / 3);
    const records = perPartition * partitions;
    await using setup = new AsyncDisposableStack();
    const state = setup.use(await mkdtempDisposable(join(directory || tmpdir(), "varve-replay-")));
    const broker = setup.adopt(
      await spawnBroker({ directory }),
      async (started) => void (await started.end("SIGTERM")),
    );
    const varve = setup.use(await connect(broker.address));
    await retry(() => varve.admin.createTopic({ name: "source", partitions }));
    const producer = varve.producer();
    const note = randomBytes(750).toString("base64");
    const values = Array.from({ length: 100 }, (_, total) =>
      Buffer.from(JSON.stringify({ total, note }).padEnd(1_024)),
    );
    for (let at = 0; at < records; at += 1) {
      const value = values[at % values.length]!;
      if (!producer.post("source", { key: `key-${at}`, value, partition: at % partitions })) await producer.ready();
    }
    await producer.close();

    async function copy(
      method: "replay" | "loop",
      until: number,
      selection = "all",
    ): Promise<{ seconds: number; peakMb: number }> {
      await varve.admin.createTopic({ name: "target", partitions });
      const args = [program, method, broker.address, "source", "target", String(until), state.path, selection];
      const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 300_000 });
      await varve.admin.deleteTopic("target");
      return JSON.parse(stdout);
    }

    const resources = setup.move();
    return {
      async pair(at) {
        const [whole, loop] = await interleaved(at, [
          () => copy("replay", perPartition),
          () => copy("loop", perPartition),
        ] as const);
        const third = await copy("replay", perPartition / 3);
        const [filtered, filteredLoop] = await interleaved(at, [
          () => copy("replay", perPartition, "filtered"),
          () => copy("loop", perPartition, "filtered"),
        ] as const);
        return {
          filtered: { value: records / filtered.seconds, floor: records / filteredLoop.seconds },
          throughput: { value: records / whole.seconds, floor: records / loop.seconds },
          "peak memory": { value: whole.peakMb, floor: third.peakMb },
        };
      },
      close: () => resources.disposeAsync(),
    };
  },
};
