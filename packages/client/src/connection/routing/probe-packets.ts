// Tests whether full-sized packets reach a broker. A VPN or an overlay network may drop those and pass small ones.

import { failureOf } from "@varve/model";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../client-context.ts";

/** Larger than a jumbo frame, so that the request fills a packet on any link. */
const probeBytes = 10_000;
const probeTimeoutMs = 2_000;

/** Whether a large request to the broker times out while a small one gets a response, twice in a row. */
export async function losesLargePackets(
  { brokers, ports }: ClientContext,
  address: string,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const errorCode = (bytes: number) =>
    withDeadline(ports.clock, probeTimeoutMs, `probing ${address}`, signal, (within) =>
      // No topic sorts after this name, and any caller may list the topics that it can see.
      brokers.callAlone(address, ({ admin }) => admin.listTopics("~".repeat(bytes), 1, within)),
    ).then(
      () => undefined,
      (error: unknown) => {
        signal?.throwIfAborted();
        return failureOf(error).code;
      },
    );
  for (let attempt = 0; attempt < 2; attempt++)
    if ((await errorCode(probeBytes)) !== "REQUEST_TIMED_OUT" || (await errorCode(1)) !== undefined) return false;
  return true;
}
