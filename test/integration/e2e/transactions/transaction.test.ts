// `varve.transaction` on a healthy cluster: commit, abort, ids, fencing and timeouts.

import { ClusterError, type Transaction } from "@varve/client";
import { expect, test } from "vitest";
import { aborted, toEnd } from "../groups/fixture.ts";
import { errorOf, scenario } from "./fixture.ts";

const one = (value: string) => (tx: Transaction) => tx.send("out", { value });

test("records become visible at the commit, which waits for sends that the body ignores", () =>
  scenario({}, async ({ varve, read }) => {
    const result = await varve.transaction(async (tx) => {
      expect(await tx.send("orders", [{ value: "a" }, { value: "b" }])).toMatchObject([{ offset: 0 }, { offset: 1 }]);
      expect(await read("orders")).toEqual([]);
      expect(await read("orders", { isolation: "read-uncommitted" })).toEqual(["a", "b"]);
      void tx.send("out", { value: "c" });
      tx.post("out", { value: "d" });
      return 42;
    });
    expect([result, await read("orders"), await read("out")]).toEqual([42, ["a", "b"], ["c", "d"]]);
  }));

test("a transaction without records commits", () =>
  scenario({}, async ({ varve }) => {
    expect(await varve.transaction((tx) => tx.send("out", []))).toEqual([]);
  }));

test("nothing of a body that throws is committed, not even with the next transaction", () =>
  scenario({}, async ({ cluster, varve, read }) => {
    const boom = new Error("boom");
    for (const waitMs of [0, 0.01, 0.02, 0.05, 0.1, 0.2, 5]) {
      const failing = varve.transaction(async (tx) => {
        void tx.send("out", { value: "aborted" });
        await cluster.pass(waitMs);
        void tx.send("out", { value: "aborted" });
        throw boom;
      });
      expect(await errorOf(failing)).toBe(boom);
      await varve.transaction(one(`${waitMs}`));
    }
    expect(await read("out")).toEqual(["0", "0.01", "0.02", "0.05", "0.1", "0.2", "5"]);
  }));

test.each<[string, string, (tx: Transaction) => unknown]>([
  ["an ignored send", "UNKNOWN_TOPIC_OR_PARTITION", (tx) => void tx.send("missing", { value: "x" })],
  ["a caught send", "MESSAGE_TOO_LARGE", (tx) => tx.send("out", { value: "x".repeat(2_000_000) }).catch(() => {})],
  ["an invalid record", "INVALID_RECORD", (tx) => void tx.send("out", [{ value: "x" }, { value: 7 as never }])],
  ["a post", "UNKNOWN_TOPIC_OR_PARTITION", (tx) => tx.post("missing", { value: "x" }) && aborted(tx.signal)],
  ["a post with a callback", "MESSAGE_TOO_LARGE", (tx) => tx.post("out", { value: "x".repeat(2_000_000) }, () => {})],
])("the failure of %s aborts the transaction", (_, code, fail) =>
  scenario({}, async ({ varve, read }) => {
    const failing = varve.transaction(async (tx) => {
      await tx.send("out", { value: "aborted" });
      await fail(tx);
    });
    expect(await errorOf(failing)).toMatchObject({ code });
    await varve.transaction(one("next"));
    expect(await read("out")).toEqual(["next"]);
  }),
);

test("a batch that is too large for its topic is split inside the transaction", () =>
  scenario({}, async ({ varve, read }) => {
    await varve.admin.createTopic({ name: "small", partitions: 1, config: { "max.message.bytes": 2_000 } });
    const values = Array.from({ length: 200 }, (_, at) => `${at}`.padEnd(500, "."));
    await varve.transaction((tx) => values.map((value) => tx.post("small", { value })));
    expect(await read("small")).toEqual(values);
  }));

test("a send after the end is rejected, even while the next transaction is open", () =>
  scenario({}, async ({ varve, read }) => {
    const ended = await varve.transaction(async (tx) => (await one("a")(tx)) && tx);
    await varve.transaction(async (tx) => {
      await expect(ended.send("out", { value: "late" })).rejects.toMatchObject({ code: "INVALID_TXN_STATE" });
      expect(() => ended.post("out", { value: "late" })).toThrow("the transaction has ended");
      await one("b")(tx);
    });
    expect(await read("out")).toEqual(["a", "b"]);
  }));

test.each([
  { id: undefined, peak: 16 },
  { id: "teller", peak: 1 },
])("$peak calls with id $id run at once", ({ id, peak }) =>
  scenario({}, async ({ cluster, varve, read }) => {
    const values = Array.from({ length: 40 }, (_, at) => `${100 + at}`);
    const open = { now: 0, peak: 0 };
    const body = (value: string) => async (tx: Transaction) => {
      open.peak = Math.max(open.peak, ++open.now);
      await Promise.all([tx.send("out", { value }), cluster.pass(500)]);
      open.now -= 1;
    };
    await Promise.all(
      values.map((value, at) => varve.transaction(body(value), { id, compression: at % 3 === 0 ? "gzip" : "none" })),
    );
    expect(open.peak).toBe(peak);
    const stored = await read("out");
    expect(id === undefined ? stored.sort() : stored).toEqual(values);
  }),
);

test.each(["send", "commit"])("a fenced producer fails at its next %s, and never fences its successor", (next) =>
  scenario({}, async ({ cluster, varve, read }) => {
    const successor = await cluster.connect();
    const options = { id: "teller" };
    const zombie = varve.transaction(async (tx) => {
      await tx.send("out", { value: "zombie" });
      await successor.transaction(one("first"), options);
      if (next === "send") await tx.send("out", { value: "zombie" });
    }, options);
    expect(await errorOf(zombie)).toMatchObject({ code: "PRODUCER_FENCED" });
    expect(await errorOf(varve.transaction(one("zombie"), options))).toMatchObject({ code: "PRODUCER_FENCED" });
    await successor.transaction(one("second"), options);
    expect(await read("out")).toEqual(["first", "second"]);
  }),
);

test("a timeout aborts a body that never returns, and the id keeps working", () =>
  scenario({}, async ({ varve, read }) => {
    const options = { id: "teller", timeoutMs: 1_000 };
    let signal: AbortSignal | undefined;
    const stuck = varve.transaction(async (tx) => {
      signal = tx.signal;
      await tx.send("out", { value: "aborted" });
      await new Promise(() => {});
    }, options);
    const error = await errorOf(stuck);
    expect(error).toMatchObject({
      code: "TRANSACTION_ABORTABLE",
      message: "transaction teller took longer than timeoutMs (1000 ms)",
    });
    expect(signal!.reason).toBe(error);
    await varve.transaction(one("next"), options);
    expect(await read("out")).toEqual(["next"]);
  }));

test.each(["send", "commit"])("an operator's abort fails the next %s, and the id keeps working", (next) =>
  scenario({}, async ({ cluster, varve, read }) => {
    const options = { id: "teller" };
    const failing = varve.transaction(async (tx) => {
      await tx.send("out", { value: "aborted" });
      await varve.admin.transactions.abort("teller");
      await cluster.pass(100);
      if (next === "send") await tx.send("out", { value: "aborted" });
    }, options);
    expect(await errorOf(failing)).toMatchObject({
      code: "TRANSACTION_ABORTABLE",
      message: expect.stringContaining("an operator"),
    });
    await varve.transaction(one("next"), options);
    expect(await read("out")).toEqual(["next"]);
  }),
);

test("an id that has expired is initialized again", () =>
  scenario({ config: { "transactional.id.expiration.ms": 1_000 } }, async ({ cluster, varve, read }) => {
    await varve.transaction(one("before"), { id: "teller" });
    await cluster.pass(130_000);
    await expect(varve.admin.transactions.describe("teller")).rejects.toMatchObject({
      code: "TRANSACTIONAL_ID_NOT_FOUND",
    });
    await varve.transaction(one("after"), { id: "teller" });
    expect(await read("out")).toEqual(["before", "after"]);
  }));

test("an id that expires while the body runs fails only that transaction", () =>
  scenario({ config: { "transactional.id.expiration.ms": 1_000 } }, async ({ cluster, varve, read }) => {
    const options = { id: "teller", timeoutMs: 200_000 };
    const slow = varve.transaction((tx) => cluster.pass(130_000).then(() => one("aborted")(tx)), options);
    expect(await errorOf(slow)).toMatchObject({ code: "INVALID_PRODUCER_ID_MAPPING" });
    await varve.transaction(one("next"), options);
    expect(await read("out")).toEqual(["next"]);
  }));

test("the caller's signal aborts a running transaction, and one that waits for its turn", () =>
  scenario({}, async ({ varve, read }) => {
    const controller = new AbortController();
    const options = { id: "teller", signal: controller.signal };
    const running = varve.transaction(async (tx) => {
      await tx.send("out", { value: "aborted" });
      controller.abort("stop");
    }, options);
    const waiting = varve.transaction(one("never"), options);
    expect(await Promise.all([errorOf(running), errorOf(waiting)])).toEqual(["stop", "stop"]);
    await varve.transaction(one("next"), { id: "teller" });
    expect(await read("out")).toEqual(["next"]);
  }));

test("closing the client waits for a transaction in progress", () =>
  scenario({}, async ({ cluster, read }) => {
    const client = await cluster.connect();
    const running = client.transaction(async (tx) => (await cluster.pass(500)) ?? one("slow")(tx));
    await Promise.all([client.close(), running]);
    await expect(client.transaction(one("late"))).rejects.toThrow("closed");
    expect(await read("out")).toEqual(["slow"]);
  }));

test("groups skip aborted records and commit past the markers", () =>
  scenario({}, async ({ varve, readRest }) => {
    await varve.transaction((tx) => tx.send("orders", { value: "kept" }));
    await errorOf(
      varve.transaction((tx) => tx.send("orders", { value: "aborted" }).then(() => Promise.reject(new Error("boom")))),
    );
    await varve.transaction(() => {});
    expect(await readRest({ group: "dirty", isolation: "read-uncommitted" })).toEqual(["kept", "aborted"]);
    expect(await readRest()).toEqual(["kept"]);
    await varve.run("orders", { ...toEnd, group: "run" }, (record) => expect(record.text()).toBe("kept"));
    for (const group of ["g", "run"]) expect(await varve.admin.groups.offsets(group)).toMatchObject([{ offset: 4 }]);
  }));

test("invalid options are rejected before the body runs", () =>
  scenario({}, async ({ varve }) => {
    const body = () => expect.unreachable();
    const invalid = [{ id: "" }, { id: 7 }, { timeoutMs: 0 }, { compression: "rar" }, { timeoutMs: 3_600_000 }];
    const errors = await Promise.all(invalid.map((options) => errorOf(varve.transaction(body, options as never))));
    expect(errors.map((error) => error instanceof ClusterError && error.code)).toEqual([
      "INVALID_REQUEST",
      "INVALID_CONFIG",
      "INVALID_CONFIG",
      "INVALID_CONFIG",
      "INVALID_TRANSACTION_TIMEOUT",
    ]);
  }));
