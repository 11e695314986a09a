// Uses all three libraries: every codec, a restart, a consumer group, state, a filtered replay and a diff.

const assert = require("node:assert/strict");
const { mkdtempSync } = require("node:fs");
const zlib = require("node:zlib");
const { connect } = require("@varve/client");
const { aggregate } = require("@varve/client/state");
const { diffTopics, runReplay } = require("@varve/replay");
const { startCluster } = require("@varve/testing");

async function produce(varve) {
  await varve.admin.createTopic({ name: "orders", partitions: 2 });
  const send = (codec) =>
    varve.send(
      "orders",
      { key: codec, value: Buffer.from(`{"codec":"${codec}","id":9007199254740993}`.padEnd(400)) },
      { compression: codec },
    );
  const codecs = ["gzip", "lz4", "none", "snappy"];
  if ("zstdCompressSync" in zlib) codecs.push("zstd");
  else await assert.rejects(send("zstd"), { code: "UNSUPPORTED_COMPRESSION_TYPE", message: /Node 22\.15/ });
  for (const codec of codecs) await send(codec);
  return codecs.join();
}

async function consumeInGroup(varve) {
  const codecs = [];
  for await (const record of varve.consume(/^orders$/, { group: "billing", from: "earliest", until: "end" })) {
    codecs.push(record.json().codec);
  }
  return codecs.sort().join();
}

async function countInTable(varve) {
  await varve.admin.createTopic({ name: "counts", config: { "cleanup.policy": "compact" } });
  const options = { id: "counter", topics: "orders", until: "end", initial: 0, add: (count) => count + 1 };
  await aggregate(varve, options, ({ key, value }, tx) => tx.send("counts", { key, value: `${value}` }));
  const counts = await varve.table("counts");
  assert.equal(counts.get("gzip"), "1");
  counts.close();
}

exports.runScenario = async (options) => {
  const cluster = await startCluster(options);
  let varve;
  try {
    varve = options.ports ? await connect(cluster.bootstrap) : await cluster.connect();
    const codecs = await produce(varve);
    await cluster.restart(1);
    assert.equal(await consumeInGroup(varve), codecs);
    assert.equal(await consumeInGroup(varve), "");
    await countInTable(varve);
    const spec = {
      topic: "orders",
      where: 'value.codec != "gzip" && string(value.id) == "9007199254740993"',
      to: { topic: "copy" },
    };
    await runReplay(varve, spec, { stateDirectory: mkdtempSync("replay-") });
    const { missing, extra } = await diffTopics(varve, { topic: "orders" }, { topic: "copy" });
    assert.deepEqual([missing, extra], [1, 0]);
  } finally {
    await varve?.close();
    await cluster[Symbol.asyncDispose]();
  }
};
