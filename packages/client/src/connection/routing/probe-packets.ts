// Tests whether full-sized packets reach a broker. A VPN or an overlay network may drop them, and pass small ones.

import { failureOf } from "@varve/model";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../client-context.ts";

/** Larger than a jumbo frame, so that the request fills a packet on any link. */
const probeBytes = 10_000;
const probeTimeoutMs = 2_000;

/** Whether the broker responds to a small request and not to a large one, twice in a row. */
export async function losesLargePackets(
  { brokers, ports }: ClientContext,
  address: string,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const isTimedOut = (bytes: number) =>
    withDeadline(ports.clock, probeTimeoutMs, `probing ${address}`, signal, (within) =>
      // No topic sorts after this name, and any caller may list the topics that it can see.
      brokers.callAlone(address, ({ admin }) => admin.listTopics("~".repeat(bytes), 1, within)),
    ).then(
      () => false,
      (error: unknown) => {
        signal?.throwIfAborted();
        return failureOf(error).code === "REQUEST_TIMED_OUT";
      },
    );
  for (let round = 0; round < 2; round++) if (!(await isTimedOut(probeBytes)) || (await isTimedOut(1))) return false;
  return true;
}
