// The client that connects on first use.

import { execFileSync } from "node:child_process";
import { expect, test, vi } from "vitest";
import { createClient } from "../src/index.ts";
import { withBroker } from "./broker-fixture.ts";
import { rejection } from "./driving.ts";

test("an unused client dials nothing, sets no timer, and closes without time passing", () =>
  withBroker(async ({ client }) => {
    const { clock, network } = client.ports;
    const setTimer = vi.spyOn(clock, "setTimer");
    const dial = vi.spyOn(network, "connect");
    const varve = createClient("broker:7070", { ports: client.ports });
    varve.queue("mail");
    await varve.close();
    expect(setTimer).not.toHaveBeenCalled();
    expect(dial).not.toHaveBeenCalled();
    expect(await rejection(varve.send("orders", { value: "x" }))).toMatchObject({ code: "INVALID_REQUEST" });
  }));

test("a process that only creates a client exits by itself, without loading gRPC", () => {
  const entry = JSON.stringify(new URL("../src/index.ts", import.meta.url));
  const script = `
    const { createClient } = await import(${entry});
    createClient("127.0.0.1:1");
    const { createRequire } = await import("node:module");
    process.on("exit", () => console.log(Object.keys(createRequire(${entry}).cache).some((path) => /grpc-js/.test(path))));
  `;
  expect(execFileSync(process.execPath, ["--input-type=module", "-e", script], { encoding: "utf8" })).toBe("false\n");
});

test.each([
  ["a:0", {}, "not a broker address"],
  ["a", { requestTimeoutMs: -1 }, "requestTimeoutMs"],
  ["a", { ssl: true }, /no option ssl.*use tls: true/],
  ["a", { signal: new AbortController().signal }, "no option signal"],
  ["a", { tls: { cafile: "ca.crt" } }, "tls has no option cafile"],
  ["a", { auth: { username: "ada" } }, "auth.password"],
  ["a", null, "options of createClient are an object"],
])("the address %j with the options %j is rejected at once", (address, options, message) => {
  expect(() => createClient(address, options as object)).toThrow(message);
});

test("first calls fail or wait while the cluster is down, and later ones connect", () =>
  withBroker(async ({ broker, client, cluster, run, serveAgain }) => {
    cluster.create("orders");
    broker.kill("process");
    const logger = { info: vi.fn(), warn: vi.fn(), error: vi.fn() };
    const varve = createClient("broker:7070", { ports: client.ports, logger });
    const reading = varve.consume("orders", { from: "earliest" })[Symbol.asyncIterator]().next();
    expect(await run(rejection(varve.admin.describeTopic("orders")))).toMatchObject({ code: "NETWORK_EXCEPTION" });
    expect(await run(rejection(varve.send("orders", { value: "lost" })))).toMatchObject({ outcome: "refused" });
    expect(logger.warn).toHaveBeenCalledWith(expect.any(String), expect.objectContaining({ event: "waiting" }));
    expect(logger.info).not.toHaveBeenCalled();
    broker.boot();
    await serveAgain();
    await run(varve.send("orders", { value: "first" }));
    expect((await run(reading)).value?.text()).toBe("first");
    expect(logger.info.mock.calls).toEqual([["connected", { event: "client.connected", bootstrap: ["broker:7070"] }]]);
    await run(varve.close());
  }));
