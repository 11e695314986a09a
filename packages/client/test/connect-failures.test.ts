// What `connect` says about a wrong first argument and about a broker that does not respond.

import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { type Clock, untilAborted } from "@varve/runtime";
import { expect, onTestFinished, test, vi } from "vitest";
import { withDeadline } from "../src/base/retries/deadline.ts";
import { type ClusterError, connect } from "../src/index.ts";
import { rejection } from "./driving.ts";

test.each<[unknown, string]>([
  [{ brokers: ["localhost:7070"] }, "pass the value of `brokers` itself"],
  [undefined, 'connect("localhost:7070", options)'],
  [7070, 'connect("localhost:7070", options)'],
  [[{ host: "localhost", port: 7070 }], 'connect("localhost:7070", options)'],
  ["varve://admin:hunter2@127.0.0.1:7070", "auth: { username, password }"],
  ["admin:hunter2,x@127.0.0.1:7070", "auth: { username, password }"],
  [["127.0.0.1:7070?password=hunter2"], "auth: { username, password }"],
])("connect(%j) shows the right call, and quotes no password", async (bootstrap, expected) => {
  const error = (await rejection(connect(bootstrap as string))) as ClusterError;
  expect(error).toMatchObject({ code: "INVALID_CONFIG", message: expect.stringContaining(expected) });
  expect(error.message).not.toContain("hunter2");
});

test("a closed port causes a warning while the client still tries, and then an error in plain words", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  await once(server.close(), "close");
  const emit = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => emit.mockRestore());
  const [error] = await Promise.all([
    rejection(connect(address, { requestTimeoutMs: 3_300 })),
    rejection(connect(address, { requestTimeoutMs: 3_300, onUnreachable() {} })),
  ]);
  await vi.dynamicImportSettled();
  const cause = `${address}: the connection failed: connect ECONNREFUSED ${address}`;
  expect(emit.mock.calls).toEqual([
    [expect.stringMatching(`^connect: no response from ${address} yet; .* ${cause}$`), "VarveWarning"],
  ]);
  expect(error).toMatchObject({ name: "ConnectError", message: `connecting: gave up after 3300 ms: ${cause}` });
});

test("a timeout is reported in whole milliseconds", async () => {
  const clock = {
    setTimer: (_: number, fire: () => void) => ({ cancel: clearImmediate.bind(null, setImmediate(fire)) }),
  } as Clock;
  const hanging = withDeadline(clock, 10_000 / 3, "lookup", undefined, (signal) =>
    untilAborted(new Promise(() => {}), signal),
  );
  await expect(hanging).rejects.toThrow("lookup: timed out after 3333 ms");
});
