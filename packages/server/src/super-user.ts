// Creates the first super user of a cluster that has no users.

import type { Broker } from "@varve/broker";
import { ClusterError, type ServerConfig, scramMechanisms, superUsersOf } from "@varve/model";
import { sleep } from "@varve/runtime";
import { deriveCredential } from "@varve/security";
import type { ServerPorts } from "./server-ports.ts";

const retryMs = 250;
/** The longest that startup waits for the first attempt to create the super user. */
const startupWaitMsMax = 5_000;

/**
 * Creates the first super user of a cluster without users, and resolves after the first attempt. If that fails,
 * more follow in the background until `closing` aborts.
 */
export async function createSuperUser(
  config: ServerConfig,
  ports: ServerPorts,
  broker: Broker,
  closing: AbortSignal,
): Promise<void> {
  const { clock, entropy, logger, security } = ports;
  const [name] = superUsersOf(config);
  const hasUsers = () => broker.image.users.size > 0;
  if (security?.superUserPassword === undefined || name === undefined || hasUsers()) return;
  const { hashing, superUserPassword } = security;
  const set = await Promise.all(
    scramMechanisms.map((mechanism) => deriveCredential({ hashing, entropy }, mechanism, superUserPassword)),
  );

  async function attempt(): Promise<boolean> {
    try {
      const [outcome] = await broker.security.alterUsers(
        [{ name: name!, set, remove: [], requires: "absent" }],
        closing,
      );
      if (outcome?.kind === "ok")
        (security?.auditLogger ?? logger).info("audit", {
          event: "change",
          action: "create-super-user",
          target: name,
          result: "ok",
        });
      else if (outcome?.failure.code === "UNACCEPTABLE_CREDENTIAL")
        logger.error("the super user was not created; correct super.users", { reason: outcome.failure.message });
      // Otherwise another node was first.
      await broker.security.syncAccess(closing);
      return true;
    } catch (error) {
      if (error instanceof ClusterError || closing.aborted) return false;
      throw error;
    }
  }

  const attempted = Promise.withResolvers<void>();
  const timer = clock.setTimer(startupWaitMsMax, attempted.resolve);
  void (async () => {
    let isDone = await attempt();
    attempted.resolve();
    while (!isDone) {
      await sleep(clock, retryMs, closing).catch(() => {});
      isDone = closing.aborted || hasUsers() || (await attempt());
    }
  })();
  await attempted.promise;
  timer.cancel();
}
