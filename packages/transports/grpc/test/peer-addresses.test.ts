// A peer is reached by a DNS name that does not resolve at first, and moves to another address at
// each restart, as a pod's does.

import dns, { type LookupAddress } from "node:dns";
import type { NodePhase, PeerApi } from "@varve/api";
import { ClusterError, supportedFeatureLevels } from "@varve/model";
import { nodeClock, nodeLogger, nodeMetrics } from "@varve/runtime/node";
import { expect, onTestFinished, test, vi } from "vitest";
import { grpcNetwork } from "../src/node/network.ts";
import { connectPeers } from "../src/peers/connect-peers.ts";
import { servePeers } from "../src/peers/serve-peers.ts";
import { identityOf } from "./peer-fixtures.ts";

const patiently = { timeout: 20_000, interval: 50 };
const ports = {
  network: grpcNetwork(),
  clock: nodeClock,
  logger: nodeLogger({ level: "error", descriptor: 2, pretty: false }),
};

function serve(address: string, phase: NodePhase) {
  const identity = identityOf(2);
  const api = {
    node: { describeNode: async () => ({ ...identity, featureLevels: supportedFeatureLevels, phase }) },
    acceptReplication: () => {
      throw new ClusterError("INVALID_REQUEST", `reached while ${phase}`);
    },
  } as unknown as PeerApi;
  return servePeers({ ...ports, metrics: nodeMetrics(), identity, api, address });
}

/** Answers every lookup with `current()`, for both of Node's APIs. */
function mockDns(current: () => string | undefined): void {
  const resolve = async (): Promise<LookupAddress[]> => {
    const address = current();
    if (address === undefined) throw Object.assign(new Error("getaddrinfo ENOTFOUND"), { code: "ENOTFOUND" });
    return [{ address, family: 4 }];
  };
  const lookup = (host: string, options: { all?: boolean }, done: (...results: unknown[]) => void) => {
    const found = host.endsWith(".test") ? resolve() : Promise.resolve([{ address: host, family: 4 }]);
    found.then((all) => (options.all ? done(null, all) : done(null, all[0]!.address, 4)), done);
  };
  const spies = [
    vi.spyOn(dns.promises, "lookup").mockImplementation(resolve as never),
    vi.spyOn(dns, "lookup").mockImplementation(lookup as never),
  ];
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore();
  });
}

// Only Linux has a second loopback address by default.
test.runIf(process.platform === "linux")(
  "calls and replication follow a peer's name to each new address",
  async () => {
    let current: string | undefined;
    mockDns(() => current);
    const first = await serve("127.0.0.1:0", "starting");
    const port = first.address.split(":")[1];
    const peers = connectPeers({ ...ports, identity: identityOf(1) });
    onTestFinished(() => peers.close());
    const peer = peers.connect(`peer.test:${port}`, 2);
    const reach = () =>
      Promise.all([
        peer.node.describeNode(new AbortController().signal).then(
          ({ phase }) => phase,
          () => "unreachable",
        ),
        new Promise((resolve) =>
          peer.openReplication({ message() {}, drained() {}, closed: (error) => resolve(error?.message) }),
        ),
      ]);
    expect((await reach())[0]).toBe("unreachable");

    current = "127.0.0.1";
    await expect.poll(reach, patiently).toEqual(["starting", expect.stringContaining("reached while starting")]);

    await first.close(0);
    expect((await reach())[0]).toBe("unreachable");
    const second = await serve(`127.0.0.2:${port}`, "leaving");
    onTestFinished(() => second.close(0));
    current = "127.0.0.2";
    await expect.poll(reach, patiently).toEqual(["leaving", expect.stringContaining("reached while leaving")]);
  },
  60_000,
);

test.each(["fails", "hangs"])("new connections use a peer's last known address while DNS %s", async (fault) => {
  mockDns(() => "127.0.0.1");
  const listener = await serve("127.0.0.1:0", "running");
  onTestFinished(() => listener.close(0));
  const reach = async () => {
    const peers = connectPeers({ ...ports, identity: identityOf(1) });
    const peer = peers.connect(listener.address.replace("127.0.0.1", `${fault}.test`), 2);
    const { phase } = await peer.node.describeNode(new AbortController().signal);
    const error = await new Promise((closed) => peer.openReplication({ message() {}, drained() {}, closed }));
    await peers.close();
    return { phase, error };
  };
  await reach();
  let lookups = 0;
  vi.mocked(dns.lookup).mockImplementation(((_host: string, _options: object, done: (error: Error) => void) => {
    lookups += 1;
    if (fault === "fails") done(Object.assign(new Error("getaddrinfo EAI_AGAIN"), { code: "EAI_AGAIN" }));
  }) as never);
  expect(await reach()).toMatchObject({ phase: "running", error: { code: "INVALID_REQUEST" } });
  // A lookup that hangs holds a thread, so the second connection shares it.
  expect(lookups).toBe(fault === "hangs" ? 1 : 2);
});

test("a fresh connection is dialled beside the shared one, and closes without it", async () => {
  mockDns(() => "127.0.0.1");
  const listener = await serve("127.0.0.1:0", "running");
  onTestFinished(() => listener.close(0));
  const peers = connectPeers({ ...ports, identity: identityOf(1) });
  onTestFinished(() => peers.close());
  const address = listener.address.replace("127.0.0.1", "fresh.test");
  const { signal } = new AbortController();
  const shared = peers.connect(address, 2);
  await shared.node.describeNode(signal);
  const fresh = peers.connect(address, 2, { isFresh: true });
  expect(await fresh.node.describeNode(signal)).toMatchObject({ phase: "running" });
  await fresh.close();

  mockDns(() => undefined);
  await expect(peers.connect(address, 2, { isFresh: true }).node.describeNode(signal)).rejects.toThrow("fresh.test");
  expect(await shared.node.describeNode(signal)).toMatchObject({ phase: "running" });
});
