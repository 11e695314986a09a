// A real server and grpc-js behind a 1 Mbit/s proxy. Speed is asserted in the simulator; this shows
// that no transfer is aborted and repeated.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "@varve/client";
import { loadGrpcNetwork } from "@varve/transport-grpc";
import { expect, onTestFinished, test } from "vitest";
import { varve as cli } from "../support/processes/server-process.ts";
import { freeAddresses, VersionedNode } from "../support/processes/versioned-node.ts";
import { ThrottlingProxy } from "./throttling-proxy.ts";

const megabit = 125;
const portOf = (address: string) => Number(address.split(":")[1]);

test("3 MB in one record or in many cross the link once in each direction", { timeout: 240_000 }, async () => {
  using proxy = new ThrottlingProxy(megabit);
  const address = await proxy.listen();
  const [listener] = await freeAddresses(1);
  const directory = mkdtempSync(join(tmpdir(), "varve-slow-link-"));
  const node = new VersionedNode({
    "data-dir": directory,
    listener: listener!,
    "advertised-listener": address,
    "journal-file-bytes": 8_388_608,
  });
  onTestFinished(async () => {
    await node.stop("SIGKILL");
    rmSync(directory, { recursive: true });
  });
  proxy.targetPort = portOf(listener!);
  await node.start(cli);
  const bytes = 3_000_000;
  const roundTrip = async (name: string, count: number, group?: string) => {
    await using varve = await connect(address);
    await varve.admin.createTopic({ name, partitions: 3, config: { "max.message.bytes": "4MiB" } });
    await varve.send(
      name,
      Array.from({ length: count }, () => ({ value: new Uint8Array(bytes / count) })),
    );
    const options = { from: "earliest", until: "end", group } as const;
    expect(await Array.fromAsync(varve.consume(name, options))).toHaveLength(count);
  };
  await Promise.all([roundTrip("one", 1), roundTrip("many", 300), roundTrip("grouped", 300, "g")]);
  expect(proxy.forwardedBytes).toBeLessThan(1.05 * 6 * bytes);
});

test("a download outlasts the silence limit, and a silent peer does not", { timeout: 60_000 }, async () => {
  using proxy = new ThrottlingProxy(megabit);
  const network = await loadGrpcNetwork();
  const ignore = { message() {}, room() {}, ended() {}, closed() {} };
  const options = {
    address: "127.0.0.1:0",
    messageBytesMax: 1e6,
    streamsPerConnectionMax: 1,
    methods: ["/t.T/Get"],
    bulkMethods: [],
  };
  const listener = await network.listen(options, (stream) => ({
    ...ignore,
    message: () => stream.write(new Uint8Array(700_000)),
  }));
  proxy.targetPort = portOf(listener.address);
  const connection = network.connect(await proxy.listen(), { ...options, silenceMsMax: 2_000 });
  const message = () => {
    proxy.isSilent = true;
  };
  const status = await new Promise((closed) =>
    connection.open("/t.T/Get", { ...ignore, message, closed }).write(new Uint8Array(1)),
  );
  await Promise.all([connection.close(), listener.close(0)]);
  expect([proxy.isSilent, status]).toMatchObject([true, { status: "UNAVAILABLE" }]);
});
