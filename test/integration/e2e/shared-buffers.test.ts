// Fetched records share buffers, so handing one to a worker thread must not empty the others.

import { connect } from "@varve/client";
import { expect, test } from "vitest";
import { onRealServer } from "../../support/processes/real-server.ts";

const values = Array.from({ length: 100 }, (_, at) => String(at).padEnd(1_000, "."));

function tryTransfer({ value }) {
  expect(() => structuredClone(value, { transfer: [value.buffer] })).toThrow(
    expect.objectContaining({ name: "DataCloneError" }),
  );
}

test.each(["none", "gzip"])("a record's buffer cannot be transferred (compression %s)", (compression) =>
  onRealServer(async (server) => {
    await using varve = await connect(server.address);
    await varve.admin.createTopic({ name: "orders", partitions: 1 });
    await using producer = varve.producer({ compression, lingerMs: 20, batchBytes: 262_144 });
    await Promise.all(values.map((value) => producer.send("orders", { value })));

    const consumed = [];
    for await (const record of varve.consume("orders", { from: "earliest", until: "end" })) consumed.push(record);
    const jobs = [];
    const worker = varve.work("orders", { group: "workers" }, (job) => {
      if (jobs.push(job) === values.length) worker.close();
    });
    await worker;
    for (const records of [consumed, jobs]) {
      records.forEach(tryTransfer);
      expect(records.map((record) => record.text()).sort()).toEqual(values.toSorted());
    }
  }),
);
