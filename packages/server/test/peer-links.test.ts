// Calls between gateways: which node handles one, and how it fails.

import { linkPayloadBytesMax } from "@varve/api";
import { expect, test, vi } from "vitest";
import { PeerLinks } from "../src/peers/peer-links.ts";

const { signal } = new AbortController();
const bytes = Uint8Array.of(7);

/** Brokers 1 and 2, and the fenced broker 3. */
function twoNodes() {
  const brokers = new Map(
    [1, 2, 3].map((id) => [id, { id, incarnation: `run-${id}`, clusterAddress: `node${id}:1`, isFenced: id === 3 }]),
  );
  const dialled: string[] = [];
  const clock = { setTimer: () => ({ cancel() {} }), wallMs: () => 0 };
  const connect = (address: string, nodeId: number) => {
    dialled.push(address);
    return { address, node: { links: nodes[nodeId - 1] } };
  };
  const sources = { broker: { image: { brokers, controllers: [] } }, connect };
  const nodes: PeerLinks[] = [1, 2].map(
    (id) => new PeerLinks({ "node.id": id, "controller.quorum.voters": [] } as never, clock as never, sources as never),
  );
  return { one: nodes[0]!, two: nodes[1]!, dialled };
}

test("another node's handler gets the call and the caller's id, until it is disposed", async () => {
  const { one, two, dialled } = twoNodes();
  const serving = two.serve("echo", (from, request) => Uint8Array.of(from, ...request));
  expect(await one.call(2, "echo", bytes, signal)).toEqual(Uint8Array.of(1, 7));
  serving[Symbol.dispose]();
  expect(await one.call(2, "echo", bytes, signal)).toBeUndefined();
  expect(dialled).toEqual(["node2:1"]);
});

test("a large request travels as a response, so that no call is large in both directions", async () => {
  const { one, two } = twoNodes();
  const calls = [vi.spyOn(one, "callGateway"), vi.spyOn(two, "callGateway")] as const;
  const large = new Uint8Array(20_000);
  expect(await one.call(2, "echo", large, signal)).toBeUndefined();
  expect(calls[0]).not.toHaveBeenCalled();
  two.serve("echo", (_, request) => request);
  expect(await one.call(2, "echo", large, signal)).toBe(large);
  const [, service, ticket] = calls[0].mock.calls[0]!;
  expect(ticket.length).toBeLessThan(100);
  expect(calls[1].mock.calls[1]![2]).toEqual(ticket);
  expect(await one.callGateway(2, service, ticket, signal)).toBeUndefined();
});

test("a call to this node ends with its signal, even if the handler ignores that", async () => {
  const { one } = twoNodes();
  one.serve("stall", () => new Promise(() => {}));
  const abort = new AbortController();
  const call = one.call(1, "stall", bytes, abort.signal);
  abort.abort(new Error("the caller left"));
  await expect(call).rejects.toThrow("the caller left");
});

test("an unknown node and an oversized payload are errors", async () => {
  const { one } = twoNodes();
  const large = new Uint8Array(linkPayloadBytesMax + 1);
  one.serve("large", () => large);
  await expect(one.call(9, "large", bytes, signal)).rejects.toMatchObject({ code: "BROKER_NOT_AVAILABLE" });
  await expect(one.call(2, "large", large, signal)).rejects.toThrow("a request of large has 4194305 bytes");
  await expect(one.call(1, "large", bytes, signal)).rejects.toThrow("a response of large has 4194305 bytes");
});

test("a fenced broker is not live, but keeps its incarnation", () => {
  const { one } = twoNodes();
  expect(one.liveNodes()).toEqual([1, 2]);
  expect([one.incarnationOf(3), one.incarnationOf(9)]).toEqual(["run-3", undefined]);
});
