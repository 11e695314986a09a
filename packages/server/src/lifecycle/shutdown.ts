// The steps of a controlled shutdown, around the closing of the components.

import type { Broker } from "@varve/broker";
import type { Controller } from "@varve/controller";
import type { Clock, Ports } from "@varve/runtime";
import type { PeerListener } from "@varve/transport-grpc";
import type { ClientListeners } from "../client-listeners.ts";
import type { Gateways } from "../gateways.ts";
import type { Siblings } from "../siblings.ts";
import type { NodeStatus } from "./node-status.ts";

/**
 * The part of the shutdown grace period that is reserved for handing over leaderships, or half of a short one. The
 * wait for a safe moment to stop ends before it.
 */
const handOverMs = 10_000;
/**
 * How long requests in flight may take once all other nodes are gone. A write that waits for them can never be
 * acked.
 */
const lastRequestsMs = 2_000;
const closingWarningMs = 10_000;

export interface ShutdownTargets {
  readonly status: NodeStatus;
  readonly broker: Broker | undefined;
  readonly gateways: Gateways | undefined;
  readonly listener: ClientListeners | undefined;
  readonly controller: Controller | undefined;
  /** The listener for other nodes. Undefined if there is no other controller to notify. */
  readonly clusterListener: PeerListener | undefined;
  readonly siblings: Siblings | undefined;
}

/** Waits until stopping is safe, hands over leaderships, finishes client requests and waits to be fenced. */
export async function leaveCluster(
  clock: Clock,
  graceMs: number,
  { status, broker, gateways, listener, controller, clusterListener, siblings }: ShutdownTargets,
): Promise<void> {
  const untilMs = clock.monotonicMs() + graceMs;
  const leftMs = () => Math.max(0, untilMs - clock.monotonicMs());
  const guard = status.beginShutdown();
  await guard.waitForTurn(graceMs - Math.min(handOverMs, graceMs / 2));
  // The gateway's requests need the broker, and must leave it time to hand over its leaderships.
  await gateways?.drain(leftMs() / 2);
  if (siblings !== undefined) await atMost(clock, leftMs() / 2, siblings.whenGatewaysDrained());
  await broker?.drain(leftMs());
  if (siblings !== undefined) await atMost(clock, leftMs(), siblings.whenDependentsStopped());
  const { isQuorumGone, isClusterGone } = await guard.departure();
  await listener?.drain(isClusterGone ? Math.min(leftMs(), lastRequestsMs) : leftMs());
  if (clusterListener === undefined || isQuorumGone) return;
  await controller?.resign();
  // A controller that still leads found no successor, so there is nothing to wait for.
  if (controller?.leadership.kind === "leader") return;
  clusterListener.endPresence();
  await broker?.waitForRelease();
}

/**
 * Waits for `closing`, and logs a warning if it is slow. No deadline applies, since a process cannot exit while
 * one of its threads hangs in an fsync.
 */
export async function warnWhileClosing(
  { clock, logger }: Pick<Ports, "clock" | "logger">,
  closing: Promise<void>,
): Promise<void> {
  const warn = () => {
    logger.warn(
      "shutdown is still closing the logs; if the disk hangs, send SIGKILL, and the next start recovers them",
    );
    timer = clock.setTimer(closingWarningMs, warn);
  };
  let timer = clock.setTimer(closingWarningMs, warn);
  await closing.finally(() => timer.cancel());
}

async function atMost(clock: Clock, waitMs: number, event: Promise<void>): Promise<void> {
  const timeout = Promise.withResolvers<void>();
  const timer = clock.setTimer(waitMs, () => timeout.resolve());
  await Promise.race([event, timeout.promise]);
  timer.cancel();
}
