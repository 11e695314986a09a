// Holds the token issuer's public keys. It refreshes them in the background, and keeps the last ones
// for a bounded time while the issuer is down.

import type { HealthFinding } from "@varve/api";
import { ClusterError } from "@varve/model";
import type { Logger, Metrics } from "@varve/runtime";
import type { JWTVerifyGetKey } from "jose";
import { jwksAgeMsMax, jwksRefreshMs, jwksRetryMs } from "../limits.ts";
import { advisedWaitMs } from "./issuer-request.ts";

export interface SigningKeysOptions {
  /** Fetches and parses the current keys. */
  readonly load: () => Promise<JWTVerifyGetKey>;
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** Ends the refreshing. */
  readonly signal: AbortSignal;
}

export class SigningKeys {
  readonly #options: SigningKeysOptions;
  #keys: JWTVerifyGetKey | undefined;
  #loadedMs = Number.NEGATIVE_INFINITY;
  /** The earliest time at which a token with an unknown key may cause a refresh. */
  #nextAttemptMs = Number.NEGATIVE_INFINITY;
  /** Why the last refresh failed, if it did. */
  #problem: string | undefined;
  #refreshing: Promise<void> | undefined;
  #timer: NodeJS.Timeout | undefined;

  /**
   * Starts keeping the keys that sign JWTs current.
   * @param initial without it, the first load starts now.
   */
  constructor(options: SigningKeysOptions, initial: JWTVerifyGetKey | undefined) {
    const { metrics } = options;
    this.#options = options;
    metrics.gauge(
      { name: "varve_jwks_refresh_failed", help: "1 while the keys that sign tokens cannot be loaded." },
      () => (this.#problem === undefined ? 0 : 1),
    );
    metrics.gauge(
      {
        name: "varve_jwks_remaining_seconds",
        help: "How long the keys that sign tokens stay in use without a refresh. 0 if there are none.",
      },
      () => this.#remainingMs / 1_000,
    );
    if (initial === undefined) void this.#refresh();
    else this.#adopt(initial);
  }

  /**
   * Finds the key that signed a token. Waits for a refresh only if the key is not at hand.
   * @throws {ClusterError} BROKER_NOT_AVAILABLE if that refresh fails; otherwise jose's errors.
   */
  readonly find: JWTVerifyGetKey = async (header, token) => {
    try {
      if (this.#remainingMs > 0) return await this.#keys!(header, token);
    } catch (error) {
      if ((error as { readonly code?: string }).code !== "ERR_JWKS_NO_MATCHING_KEY") throw error;
    }
    if (this.#refreshing !== undefined || performance.now() >= this.#nextAttemptMs) {
      await this.#refresh();
      this.#nextAttemptMs = Math.max(this.#nextAttemptMs, performance.now() + jwksRetryMs);
    }
    if (this.#problem === undefined && this.#remainingMs > 0) return this.#keys!(header, token);
    throw new ClusterError("BROKER_NOT_AVAILABLE", "the broker cannot load the keys that sign tokens; see its log");
  };

  /** The health finding while the keys cannot be loaded. It leaves out the cause, which may name internal addresses. */
  findings(): Omit<HealthFinding, "brokerId">[] {
    if (this.#problem === undefined) return [];
    const minutes = Math.floor(this.#remainingMs / 60_000);
    const effect = minutes === 0 ? "so logins with tokens fail" : `and uses the last ones for ${minutes} more minutes`;
    return [
      {
        kind: "token-keys-unavailable",
        severity: minutes === 0 ? "problem" : "warning",
        what: `the broker cannot load the keys that sign tokens, ${effect}`,
        next: "the broker's log has the cause, under `cannot load sasl.oauthbearer.jwks.endpoint.url`",
        resources: [],
      },
    ];
  }

  get #remainingMs(): number {
    return Math.max(0, this.#loadedMs + jwksAgeMsMax - performance.now());
  }

  /** Loads the signing keys again. Never rejects. Concurrent callers share one request. */
  #refresh(): Promise<void> {
    this.#refreshing ??= this.#options.load().then(
      (keys) => this.#adopt(keys),
      (error: Error) => this.#fail(error),
    );
    return this.#refreshing;
  }

  #adopt(keys: JWTVerifyGetKey): void {
    if (this.#problem !== undefined) this.#options.logger.info("loaded sasl.oauthbearer.jwks.endpoint.url again");
    this.#keys = keys;
    this.#loadedMs = performance.now();
    this.#problem = undefined;
    this.#scheduleRefresh(jwksRefreshMs);
  }

  #fail(error: Error): void {
    const { message } = error;
    if (message !== this.#problem) {
      const keysUsableMs = Math.round(this.#remainingMs);
      this.#options.logger.warn("cannot load sasl.oauthbearer.jwks.endpoint.url", { cause: message, keysUsableMs });
    }
    this.#problem = message;
    const waitMs = Math.max(jwksRetryMs, advisedWaitMs(error));
    this.#nextAttemptMs = performance.now() + waitMs;
    this.#scheduleRefresh(waitMs);
  }

  #scheduleRefresh(delayMs: number): void {
    this.#refreshing = undefined;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#options.signal.aborted || this.#refresh(), delayMs).unref();
  }
}
