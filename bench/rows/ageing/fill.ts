// Fills a broker with state through its gRPC API, without the SDK's own limits and costs.

import type { ProduceRequest } from "@varve/api";
import type { GrpcCaller } from "@varve/transport-grpc";

/** Calls `send` with each number below `count`, in order, with `depth` calls in flight. */
export async function fill(count: number, depth: number, send: (number: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const lanes = Array.from({ length: depth }, async () => {
    while (next < count) await send(next++);
  });
  await Promise.all(lanes);
}

/** Opens a produce stream. The returned function rejects if any of its entries fails. */
export function openWriter(caller: GrpcCaller): (entries: ProduceRequest["entries"]) => Promise<void> {
  const call = caller.openProduce({ ready() {}, closed() {} });
  return (entries) =>
    new Promise((resolve, reject) => {
      call.send({ acks: "all", timeoutMs: 60_000, entries }, (outcome) => {
        const failure = outcome instanceof Error ? outcome : outcome.find((one) => one.kind === "failed")?.failure;
        if (failure === undefined) resolve();
        else reject(new Error(failure.message));
      });
    });
}
