// A client that has more calls than a connection allows streams.

import { expect, onTestFinished, test } from "vitest";
import { grpcNetwork } from "../src/node/network.ts";

const method = "/varve.test.Test/Echo";

test.each(["cancelled", "half-closed late"])("calls beyond the stream limit wait, while others are %s", async (how) => {
  const network = grpcNetwork();
  const limits = { messageBytesMax: 1_024, streamsPerConnectionMax: 10 };
  const listener = await network.listen(
    { address: "127.0.0.1:0", ...limits, methods: [method], bulkMethods: [] },
    (stream) => {
      const respond = () => {
        stream.write(Uint8Array.of(1));
        if (how !== "cancelled") stream.finish({ status: "OK", message: "" });
      };
      return { message: respond, room() {}, ended() {}, closed() {} };
    },
  );
  const connection = network.connect(listener.address, { messageBytesMax: 1_024 });
  onTestFinished(async () => {
    await connection.close();
    await listener.close(0);
  });
  const call = () =>
    new Promise((resolve) => {
      const closed = ({ status }) => resolve(status);
      const stream = connection.open(method, {
        message: () => (how === "cancelled" ? stream.cancel() : stream.end()),
        room() {},
        ended() {},
        closed,
      });
      stream.write(Uint8Array.of(1));
    });
  const expected = how === "cancelled" ? "CANCELLED" : "OK";
  // The first call brings the server's limit.
  expect(await call()).toBe(expected);
  expect(new Set(await Promise.all(Array.from({ length: 60 }, call)))).toEqual(new Set([expected]));
});
