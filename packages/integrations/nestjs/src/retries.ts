// Retries what the application must not wait for at its start: creating topics and tables, and joining a group whose
// topic is missing.

import { setTimeout as sleep } from "node:timers/promises";
import { Logger } from "@nestjs/common";
import { ClusterError } from "@varve/client";
import { errorText } from "@varve/runtime";
import type { RunningWorker } from "./shutdown.ts";

const backoffMsMin = 100;
const backoffMsMax = 2_000;
const warnAgainMs = 30_000;

/**
 * Calls `attempt` until it resolves or `signal` aborts. It warns of the first failure, and then every 30 s.
 * @param warning precedes the error's message.
 * @throws an error that `isRetriable` rejects.
 */
export async function retry(
  warning: string,
  signal: AbortSignal,
  attempt: () => Promise<unknown>,
  isRetriable: (error: unknown) => boolean = () => true,
): Promise<void> {
  let warnedMs = Number.NEGATIVE_INFINITY;
  for (let backoffMs = backoffMsMin; !signal.aborted; backoffMs = Math.min(backoffMsMax, 2 * backoffMs)) {
    try {
      return void (await attempt());
    } catch (error) {
      if (!isRetriable(error)) throw error;
      if (!signal.aborted && performance.now() - warnedMs >= warnAgainMs) {
        warnedMs = performance.now();
        new Logger("Varve").warn(`${warning}: ${errorText(error)}`);
      }
    }
    await sleep(backoffMs, undefined, { signal }).catch(() => {});
  }
}

/** Starts a group's member, and starts it again for as long as one of its topics is missing. */
export function waitingForTopics(group: string, start: () => RunningWorker): RunningWorker {
  const closing = new AbortController();
  // The first start is synchronous, so that invalid options fail the bootstrap.
  let member: RunningWorker | undefined = start();
  const attempt = () => {
    member ??= start();
    return member.finally(() => {
      member = undefined;
    });
  };
  const isMissing = (error: unknown) => error instanceof ClusterError && error.code === "UNKNOWN_TOPIC_OR_PARTITION";
  const warning = `group ${group} waits for a topic; create it, or list it in the module's topics`;
  return Object.assign(retry(warning, closing.signal, attempt, isMissing), {
    close() {
      closing.abort();
      member?.close();
    },
  });
}
