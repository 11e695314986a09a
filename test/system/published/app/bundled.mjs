// An application that is bundled and run without node_modules, hence without native code.

import assert from "node:assert/strict";
import { connect } from "@varve/client";
import { keyedState } from "@varve/client/state";

async function main(bootstrap, topic) {
  const varve = await connect(bootstrap);
  await varve.admin.createTopic({ name: topic, partitions: 1 });
  // Long enough for the native CRC, were it installed.
  const value = "x".repeat(300);
  await varve.send(topic, { value });
  for (const compression of ["snappy", "lz4"]) {
    await assert.rejects(varve.send(topic, { value }, { compression }), { code: "UNSUPPORTED_COMPRESSION_TYPE" });
  }
  await varve.send(topic, { value }, { compression: "gzip" });
  const values = [];
  for await (const record of varve.consume(topic, { from: "earliest", until: "end" })) values.push(record.text());
  assert.deepEqual(values, [value, value]);
  const state = keyedState({ directory: "state" });
  await assert.rejects(
    varve.pipeline({ id: topic, topics: topic, state }, () => {}),
    /npm install level/,
  );
  await varve.close();
  console.log("done");
}

void main(process.argv[2], process.argv[3]);
