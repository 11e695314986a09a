// An HTTP endpoint as target: one POST per record, with the value as its body.

import type { ConsumerRecord, TopicId } from "@varve/client";
import { printableUrl, roundedDuration } from "@varve/model";
import { exactBackoff, parseRetryAfterMs, sleep, withTimeout } from "@varve/runtime";
import type { Context, ReplayPorts } from "../context.ts";
import { ReplayError } from "../error.ts";
import { Hash } from "../hash.ts";
import { checkPositive, type HttpTarget } from "../spec.ts";
import { handlerTarget } from "./handler.ts";
import { recordHeaders } from "./http-record.ts";
import { describeBody, describeRedirect, excerpt, secretsOf } from "./http-response.ts";
import { RecordRejection, type Target } from "./target.ts";

const backoff = exactBackoff(250, 60_000);
const defaultAttempts = 5;
const defaultConcurrency = 8;
const concurrencyMax = 256;
/** Bounds the list of rejected records, which every checkpoint holds. */
const skipRejectedMax = 10_000;
/** The client errors that are about the caller or the moment, and not about one record. */
const unspecificStatuses = [401, 403, 407, 408, 429];
/** How long a throttled record is retried if the caller has not chosen a number of attempts. */
const throttledMsMax = 60_000;
/** The shortest wait that is reported. It is also the shortest time between two reports. */
const reportedWaitMsMin = 5_000;

/** What a checkpoint says about a replay's URL. Checkpoints of older versions have null instead. */
interface HttpState {
  /** The hash of the URL's origin and path, which may hold a secret. */
  readonly endpointId: number;
}

interface FailedAttempt {
  readonly reason: string;
  readonly status?: number;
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
  sourceId: TopicId,
): Target<HttpState | null> {
  const { attempts = defaultAttempts, timeoutMs = 10_000, concurrency = defaultConcurrency, skipRejected = 0 } = target;
  checkPositive({ attempts, timeoutMs });
  checkInteger("concurrency", concurrency, 1, concurrencyMax);
  checkInteger("skipRejected", skipRejected, 0, skipRejectedMax);
  const url = parseUrl(target.url);
  const fixed = parseHeaders(target.headers ?? {});
  const secrets = secretsOf(url, fixed);
  const label = `POST ${printableUrl(url.href)}`;
  const { clock } = context.varve.raw.ports;
  const timedOut = `no response within ${timeoutMs} ms`;
  let reportedMs = Number.NEGATIVE_INFINITY;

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
        status,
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
    const headers = await recordHeaders(context, record, sourceId);
    for (const [name, value] of fixed) headers.set(name, value);
    let wasThrottled = false;
    let waitedMs = 0;
    for (let attempt = 1; ; attempt += 1) {
      const failure = await withTimeout(clock, timeoutMs, timedOut, context.signal, (signal) =>
        post(headers, record.value, signal),
      );
      if (failure === undefined) return;
      context.signal.throwIfAborted();
      wasThrottled ||= failure.isThrottled;
      const outlastsThrottling = target.attempts === undefined && wasThrottled && waitedMs < throttledMsMax;
      if (!failure.isRetriable || (attempt >= attempts && !outlastsThrottling)) throw finalError(failure, attempt);
      const waitMs = Math.max(backoff.delayMs(attempt), failure.retryAfterMs);
      if (Math.min(waitMs, clock.monotonicMs() - reportedMs) >= reportedWaitMsMin) {
        reportedMs = clock.monotonicMs();
        const wait = `${roundedDuration(waitMs)}${waitMs === failure.retryAfterMs ? " because of Retry-After" : ""}`;
        context.onWait?.(`${label} failed: ${failure.reason} (attempt ${attempt}); waiting ${wait}`);
      }
      await sleep(clock, waitMs, context.signal);
      waitedMs += waitMs;
    }
  }

  const endpointId = new Hash().text(`POST ${url.origin}${url.pathname}`).value;
  return {
    ...handlerTarget<HttpState | null>(context, label, deliver, { endpointId }, { concurrency, skipRejected }),
    identity: url.href,
    isLike: ({ state }) => state?.endpointId === endpointId,
    plan: async () => ({ guarantee: "at least once", notes: [], warnings: headerWarnings(fixed, url) }),
  };
}

function finalError({ reason, status = 0, detail, isRetriable }: FailedAttempt, attempt: number): Error {
  // The CLI replaces the option's name by that of its flag.
  const advice = isRetriable && "the option `attempts` allows more";
  const message = [`${reason} (attempt ${attempt})`, advice, detail].filter(Boolean).join("; ");
  const isAboutRecord = status >= 400 && status <= 500 && !unspecificStatuses.includes(status);
  return isAboutRecord ? new RecordRejection(message, status) : new Error(message);
}

function checkInteger(name: string, value: number, min: number, max: number): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  throw new ReplayError("invalid", `${name} must be an integer from ${min} to ${max}, not ${value}`);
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
