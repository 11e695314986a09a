// Applies a user's byte rates to the calls of the Keys service, as the produce and fetch streams do to theirs.

import type { KeyApi } from "@varve/api";
import { untilAborted } from "@varve/runtime";
import type { RateQuota } from "@varve/security";
import type { GrpcSession, ServedContext } from "../server-streams/served-stream.ts";

export function meteredKeys(
  { services: { api }, fetchQuota, produceQuota }: GrpcSession,
  context: ServedContext,
): KeyApi {
  async function waitFor(quota: RateQuota, signal: AbortSignal): Promise<void> {
    const throttle = context.throttles.of(quota);
    if (!throttle.isBlocked) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    throttle.wait(resolve);
    await untilAborted(promise, signal).finally(() => throttle.cancel(resolve));
  }
  return {
    async readKeys(request, signal) {
      await waitFor(fetchQuota, signal);
      const pages = await api.readKeys(request, signal);
      for (const page of pages)
        if (page.kind === "ok") fetchQuota.charge(page.value.records.reduce((sum, one) => sum + one.content.length, 0));
      return pages;
    },
    async appendKeys(request, signal) {
      await waitFor(produceQuota, signal);
      produceQuota.charge(request.entries.reduce((sum, { batch }) => sum + batch.length, 0));
      return api.appendKeys(request, signal);
    },
  };
}
