// Runs the command of an installation that lacks native code: `missing-binaries.mjs DIRECTORY`.
// The client, in this process, has every codec.

import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { start, withServer } from "./processes.mjs";
import { readAll, useQueue, waitUntil } from "./workload.mjs";

const directory = process.argv[2];
const script = join(directory, "node_modules/varve/dist/varve.cjs");
const data = join(directory, "data");
const record = { key: "a", value: "x".repeat(3_000) };

await withServer(data, { script }, async (varve, server) => {
  await varve.admin.createTopic({ name: "compacted", partitions: 1, config: { "cleanup.policy": "compact" } });
  for (const [compression, name] of Object.entries({ snappy: "snappy", lz4: "lz4-napi" })) {
    const advice = new RegExp(`npm install --include=optional ${name}`);
    const isLogged = (what) => server.stderr.split("\n").some((line) => what.test(line) && advice.test(line));
    // The broker opens a batch for a compacted topic, to check its keys.
    await assert.rejects(varve.send("compacted", record, { compression }), {
      code: "UNSUPPORTED_COMPRESSION_TYPE",
      message: advice,
    });

    const topic = compression;
    await varve.admin.createTopic({ name: topic, partitions: 1, config: { "segment.ms": "1" } });
    for (let count = 0; count < 3; count++) await varve.send(topic, record, { compression });
    const varveCommand = (...args) => start(script, [...args, "--bootstrap", server.address]).exited;
    assert.match((await varveCommand("consume", topic)).stderr, advice);

    await varve.admin.alterConfigs(topic, { set: { "cleanup.policy": "compact" } });
    await waitUntil("a failed compaction", () => isLogged(/compaction failed/));

    await assert.rejects(async () => await varve.work(topic, { group: topic, from: "earliest" }, () => {}), advice);
    assert.equal((await readAll(varve, topic)).length, 3);
  }
  await varve.send("compacted", record, { compression: "gzip" });
  await useQueue(varve);
});
await withServer(data, { script }, useQueue);

rmSync(join(directory, "node_modules/classic-level/prebuilds"), { recursive: true });
for (const args of [
  ["server", "--listener=127.0.0.1:0", "--http-listener="],
  ["up", "--nodes=1", "--port=0"],
]) {
  const { code, stderr } = await start(script, [...args, "--data-dir", join(directory, args[0])]).exited;
  assert.match(stderr, /LevelDB did not load on linux x64; .*npm rebuild classic-level/);
  assert.doesNotMatch(stderr, /^\s+at /m);
  assert.notEqual(code, 0);
}
console.log("done");
