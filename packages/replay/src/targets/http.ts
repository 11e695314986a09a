// An HTTP endpoint as target: one POST per record, in order, with the value as its body.

import type { ConsumerRecord } from "@varve/client";
import { successorEpochMin } from "@varve/client/tooling";
import { parseRetryAfterMs, sleep } from "@varve/runtime";
import { type Context, type ReplayPorts, withTimeout } from "../context.ts";
import { ReplayError } from "../error.ts";
import { checkPositive, type HttpTarget } from "../spec.ts";
import { handlerTarget } from "./handler.ts";
import type { Target } from "./target.ts";

const backoffMs = 250;
const backoffMsMax = 60_000;

interface FailedAttempt {
  readonly reason: string;
  readonly isRetriable: boolean;
  readonly retryAfterMs: number;
}

export function httpTarget(context: Context, ports: ReplayPorts, target: HttpTarget, sourceId: string): Target<null> {
  const { attempts = 5, timeoutMs = 10_000 } = target;
  checkPositive({ attempts, timeoutMs });
  const url = parseUrl(target.url);
  const fixed = parseHeaders(target.headers ?? {});
  const { clock } = context.varve.raw.ports;
  const timedOut = () => new Error(`no response within ${timeoutMs} ms`);

  async function post(
    headers: Headers,
    body: Uint8Array | null,
    signal: AbortSignal,
  ): Promise<FailedAttempt | undefined> {
    try {
      // Following a redirect would send the record to an address that the user did not name.
      const response = await ports.fetch(url, { method: "POST", headers, body, redirect: "manual", signal });
      await response.body?.cancel().catch(() => {});
      if (response.ok) return undefined;
      const { status } = response;
      const retryAfterMs = parseRetryAfterMs(response.headers.get("retry-after"), clock.wallMs());
      return {
        reason: `status ${status}`,
        isRetriable: status >= 500 || status === 408 || status === 429,
        retryAfterMs,
      };
    } catch (error) {
      const { cause, message } = error as Error;
      return { reason: (cause instanceof Error && cause.message) || message, isRetriable: true, retryAfterMs: 0 };
    }
  }

  async function deliver(record: ConsumerRecord): Promise<void> {
    const headers = recordHeaders(record, sourceId);
    for (const [name, value] of fixed) headers.set(name, value);
    for (let attempt = 1; ; attempt += 1) {
      const failure = await withTimeout(context, timeoutMs, timedOut, (signal) => post(headers, record.value, signal));
      if (failure === undefined) return;
      if (!failure.isRetriable || attempt >= attempts) throw new Error(`${failure.reason} (attempt ${attempt})`);
      const delayMs = Math.min(backoffMs * 2 ** (attempt - 1), backoffMsMax);
      await sleep(clock, Math.max(delayMs, failure.retryAfterMs), context.signal);
    }
  }

  // The label omits the query, which often holds a token.
  return { ...handlerTarget(context, `POST ${url.origin}${url.pathname}`, deliver), identity: url.href };
}

function parseUrl(text: string): URL {
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol))
    throw new ReplayError("invalid", "the target must be an http:// or https:// URL");
  if (url.username + url.password !== "")
    throw new ReplayError("invalid", "put credentials in an Authorization header, not in the URL");
  return url;
}

function parseHeaders(given: Readonly<Record<string, string>>): Headers {
  const headers = new Headers();
  for (const [name, value] of Object.entries(given)) {
    try {
      headers.set(name, value);
    } catch {
      throw new ReplayError("invalid", `the HTTP header ${JSON.stringify(name)} has an invalid name or value`);
    }
  }
  return headers;
}

/**
 * Builds the HTTP headers for a record's POST. Record headers are prefixed and percent-encoded, so a record cannot
 * set or inject a real one.
 */
function recordHeaders(record: ConsumerRecord, sourceId: string): Headers {
  const { topic, partition, offset, timestamp, key, value } = record;
  const headers = new Headers({
    "content-type": isJson(record) ? "application/json" : "application/octet-stream",
    "idempotency-key": idempotencyKey(record, sourceId),
    "varve-topic": topic,
    "varve-partition": String(partition),
    "varve-offset": String(offset),
    "varve-timestamp": String(timestamp),
  });
  if (key !== null) headers.set("varve-key", percentEncode(key));
  if (value === null) headers.set("varve-tombstone", "true");
  for (const header of record.headers) {
    headers.append(
      `varve-header-${percentEncode(new TextEncoder().encode(header.key))}`,
      percentEncode(header.value ?? []),
    );
  }
  return headers;
}

/**
 * Builds the idempotency key of a record's POST. A record written after a mirror failover or a restore may have a
 * lost record's offset, so its key adds the leader epoch.
 */
function idempotencyKey({ partition, offset, leaderEpoch = 0 }: ConsumerRecord, sourceId: string): string {
  const place = `${sourceId}:${partition}:${offset}`;
  return leaderEpoch < successorEpochMin ? place : `${place}:${leaderEpoch}`;
}

function percentEncode(bytes: Iterable<number>): string {
  return Array.from(bytes, (byte) => {
    const character = String.fromCharCode(byte);
    return /[\w.~-]/.test(character) ? character : `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
  }).join("");
}

function isJson(record: ConsumerRecord): boolean {
  try {
    record.json();
    return true;
  } catch {
    return false;
  }
}
