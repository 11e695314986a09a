// Limits the rate at which a connection resets streams, which gRPC does for every cancelled call.
//
// nghttp2 has such a limit against rapid reset floods (CVE-2023-44487), but it is fixed when the
// session starts, and exceeding it fails every stream. This one is lower and rises with the login, so
// that the connection can be drained instead.

import { TokenBucket } from "@varve/security";
import { streamResets, unauthenticatedStreamResets } from "../settings.ts";

/** Node's version. Older ones cannot raise nghttp2's limit on resets, and allow 1,000 plus 33 per second. */
const [major = 0, minor = 0] = process.versions.node.split(".").map(Number);
const canRaiseLimit = major > 22 || (major === 22 && minor >= 11);

export class ResetBudget {
  readonly #bucket = new TokenBucket();

  /** Counts one reset. @returns the limit as text, if the connection has exceeded it. */
  charge(isAuthenticated: boolean): string | undefined {
    const { burst, perSecond } = isAuthenticated && canRaiseLimit ? streamResets : unauthenticatedStreamResets;
    const nowMs = performance.now();
    this.#bucket.take(1, nowMs, perSecond);
    return this.#bucket.usedAt(nowMs, perSecond) > burst
      ? `${burst} cancelled calls, plus ${perSecond} per second`
      : undefined;
  }
}
