// When the bytes of a reset stream may be reused.

import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { isInternalDisabled } from "@varve/runtime/node";
import { expect, onTestFinished, test, vi } from "vitest";
import { afterPendingWrites } from "../src/node/nghttp2/pending-writes.ts";

const actions = isInternalDisabled("write-queue") ? ["disconnects"] : ["reads", "disconnects"];

test.each(actions)("a blocked write is pending until the peer %s", async (action) => {
  const server = createServer({ pauseOnConnect: true }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const socket = connect((server.address() as AddressInfo).port, "127.0.0.1").on("error", () => {});
  const [peer] = (await once(server, "connection")) as [Socket];
  onTestFinished(() => {
    socket.destroy();
    peer.destroy();
    server.close();
  });
  socket.write(new Uint8Array(33_554_432));
  const done = vi.fn();
  afterPendingWrites(socket, done);
  await delay(300);
  expect(done).not.toHaveBeenCalled();
  if (action === "reads") peer.resume();
  else peer.destroy();
  await vi.waitFor(() => expect(done).toHaveBeenCalledOnce(), 20_000);
});
