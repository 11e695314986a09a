// An HTTP endpoint as target: one POST per record, in order, with the value as its body.

import type { ConsumerRecord } from "@varve/client";
import { successorEpochMin } from "@varve/client/tooling";
import { printableUrl, roundedDuration } from "@varve/model";
import { exactBackoff, parseRetryAfterMs, sleep } from "@varve/runtime";
import { type Context, type ReplayPorts, withTimeout } from "../context.ts";
import { ReplayError } from "../error.ts";
import { Hash } from "../hash.ts";
import { checkPositive, type HttpTarget } from "../spec.ts";
import { handlerTarget } from "./handler.ts";
import { describeBody, describeRedirect, excerpt, secretsOf } from "./http-response.ts";
import type { Target } from "./target.ts";

const backoff = exactBackoff(250, 60_000);
const defaultAttempts = 5;
/** How long a throttled record is retried if the caller has not chosen a number of attempts. */
const throttledMsMax = 60_000;
/** The shortest wait that is reported. It also bounds the rate of the reports, since waits do not overlap. */
const reportedWaitMsMin = 5_000;

/** What a checkpoint says about a replay's URL. Checkpoints of older versions have null instead. */
interface HttpState {
  /** The hash of the URL's origin and path, which may hold a secret. */
  readonly endpointId: number;
}

interface FailedAttempt {
  readonly reason: string;
  /** What the response adds to its status. */
  readonly detail?: string | undefined;
  readonly isRetriable: boolean;
  readonly isThrottled: boolean;
  readonly retryAfterMs: number;
}

export function httpTarget(
  context: Context,
  ports: ReplayPorts,
  target: HttpTarget,
  sourceId: string,
): Target<HttpState | null> {
  const { attempts = defaultAttempts, timeoutMs = 10_000 } = target;
  checkPositive({ attempts, timeoutMs });
  const url = parseUrl(target.url);
  const fixed = parseHeaders(target.headers ?? {});
  const secrets = secretsOf(url, fixed);
  const label = `POST ${printableUrl(url.href)}`;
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
      const { status } = response;
      if (status < 400) await response.body?.cancel().catch(() => {});
      if (response.ok) return undefined;
      return {
        reason: `status ${status}`,
        detail: status < 400 ? describeRedirect(response, url) : await describeBody(response, clock, url, secrets),
        isRetriable: status >= 500 || status === 408 || status === 429,
        isThrottled: status === 429 || status === 503,
        retryAfterMs: parseRetryAfterMs(response.headers.get("retry-after"), clock.wallMs()),
      };
    } catch (error) {
      const { cause, message } = error as Error;
      const reason = excerpt((cause instanceof Error && cause.message) || message);
      return { reason, isRetriable: true, isThrottled: false, retryAfterMs: 0 };
    }
  }

  async function deliver(record: ConsumerRecord): Promise<void> {
    const headers = recordHeaders(record, sourceId);
    for (const [name, value] of fixed) headers.set(name, value);
    let wasThrottled = false;
    let waitedMs = 0;
    for (let attempt = 1; ; attempt += 1) {
      const failure = await withTimeout(context, timeoutMs, timedOut, (signal) => post(headers, record.value, signal));
      if (failure === undefined) return;
      context.signal.throwIfAborted();
      wasThrottled ||= failure.isThrottled;
      const outlastsThrottling = target.attempts === undefined && wasThrottled && waitedMs < throttledMsMax;
      if (!failure.isRetriable || (attempt >= attempts && !outlastsThrottling)) throw finalError(failure, attempt);
      const waitMs = Math.max(backoff.delayMs(attempt), failure.retryAfterMs);
      if (waitMs >= reportedWaitMsMin) {
        const wait = `${roundedDuration(waitMs)}${waitMs === failure.retryAfterMs ? " because of Retry-After" : ""}`;
        context.onWait?.(`${label} failed: ${failure.reason} (attempt ${attempt}); waiting ${wait}`);
      }
      await sleep(clock, waitMs, context.signal);
      waitedMs += waitMs;
    }
  }

  const endpointId = new Hash().text(`POST ${url.origin}${url.pathname}`).value;
  return {
    ...handlerTarget<HttpState | null>(context, label, deliver, { endpointId }),
    identity: url.href,
    isSameEndpoint: ({ state }) => state?.endpointId === endpointId,
    plan: async () => ({ guarantee: "at least once", notes: [], warnings: headerWarnings(fixed, url) }),
  };
}

function finalError({ reason, detail, isRetriable }: FailedAttempt, attempt: number): Error {
  // The CLI replaces the option's name by that of its flag.
  const advice = isRetriable && "the option `attempts` allows more";
  return new Error([`${reason} (attempt ${attempt})`, advice, detail].filter(Boolean).join("; "));
}

/** Warns of the given headers that Node's `fetch` replaces, or for which it fails a request. */
function headerWarnings(headers: Headers, url: URL): string[] {
  return [...headers].flatMap(([name, value]) => {
    const warning = (effect: string) => [`The HTTP client of Node controls the header ${name}, and ${effect}.`];
    if (name === "host" && value !== url.host) return warning("sends the URL's host instead of the given value");
    if (name === "sec-fetch-mode") return warning("ignores the given value");
    if (name === "content-length") return warning("fails for a record of another length");
    if (name === "connection" && !/^(?:close|keep-alive)$/i.test(value))
      return warning('accepts only "close" and "keep-alive"');
    if (["expect", "keep-alive", "transfer-encoding", "upgrade"].includes(name))
      return warning("fails a request that sets it");
    return [];
  });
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
