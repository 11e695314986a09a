// Configures AWS's S3 client, and translates its errors. Only Varve's settings decide where requests
// go: the client's own environment variables and files are overridden.

import { S3Client, type S3ServiceException } from "@aws-sdk/client-s3";
import type { NodeHttpHandlerOptions } from "@smithy/node-http-handler";
import { ObjectStoreError, parseRetryAfterMs, untilAborted } from "@varve/runtime";
import { explainHttpsFailure } from "@varve/runtime/node";
import type { CredentialCache, Credentials } from "./credential-cache.ts";
import { s3Handler } from "./s3-handler.ts";

export interface S3ConnectionOptions {
  /** The store's URL, for error messages. */
  readonly url: string;
  /** The bucket's URL, which ends with a slash. */
  readonly bucketUrl: URL;
  readonly region: string;
  readonly credentials: CredentialCache;
  readonly http: NodeHttpHandlerOptions;
}

export type S3Call<Output> = (client: S3Client, options: { abortSignal?: AbortSignal }) => Promise<Output>;

interface ErrorDetails {
  readonly status?: number;
  readonly code?: string | undefined;
  readonly throttleMs?: number | undefined;
  readonly isTransient: boolean;
}

export class S3Error extends ObjectStoreError {
  /** The HTTP status. Undefined if the store sent no error response. */
  readonly status: number | undefined;
  /** S3's error code, such as `NoSuchKey`. */
  readonly code: string | undefined;

  constructor(key: string, message: string, details?: ErrorDetails) {
    super("unavailable", key, message, { throttleMs: details?.throttleMs, isTransient: details?.isTransient });
    this.status = details?.status;
    this.code = details?.code;
  }
}

type ClientError = Error & Partial<Pick<S3ServiceException, "$metadata" | "$response">> & { readonly Code?: unknown };

const rejectedKeyCodes = /^(ExpiredToken|InvalidToken|TokenRefreshRequired|InvalidAccessKeyId|SignatureDoesNotMatch)$/;
/** S3 responds with 503 while it scales a prefix, and R2 and Google's store with 429 above their request rates. */
const throttlingStatuses: readonly number[] = [429, 503];
const transientStatuses: readonly number[] = [408, 500, 502, 504];
/** S3 sends the first with status 200 if a multipart upload fails to complete, and the second with status 400. */
const transientCodes = /^(InternalError|RequestTimeout)$/;
const brokenConnectionCodes = /^(ECONN(RESET|REFUSED|ABORTED)|EPIPE|ETIMEDOUT|E(HOST|NET)(UNREACH|DOWN)|EAI_AGAIN)$/;
const messageLengthMax = 300;
const ignore = (): void => {};

export class S3Connection {
  readonly #options: S3ConnectionOptions;
  readonly #client: S3Client;
  /** Whether the endpoint has ever responded. Until then, a refused connection most likely means a wrong address. */
  #hasResponded = false;

  constructor(options: S3ConnectionOptions) {
    const { bucketUrl, region, credentials, http } = options;
    this.#options = options;
    const url = new URL(bucketUrl.href.slice(0, -1));
    this.#client = new S3Client({
      region,
      // `memoized` keeps the client from adding a cache of its own.
      credentials: Object.assign(async () => ({ ...(await credentials.get()) }) as never, { memoized: true }),
      endpointProvider: () => ({ url }),
      requestHandler: s3Handler(http),
      ignoreConfiguredEndpointUrls: true,
      useFipsEndpoint: false,
      useDualstackEndpoint: false,
      disableS3ExpressSessionAuth: true,
      authSchemePreference: ["sigv4"],
      // `auto` would ask the instance metadata service.
      defaultsMode: "standard",
      retryMode: "standard",
      maxAttempts: 1,
      // Uploads bring their own checksums, which unlike the client's trailers every server accepts.
      requestChecksumCalculation: "WHEN_REQUIRED",
      responseChecksumValidation: "WHEN_REQUIRED",
      expectContinueHeader: false,
      logger: { debug: ignore, info: ignore, warn: ignore, error: ignore },
    });
  }

  /**
   * Makes an S3 call, and repeats it once if the store rejects its time or its credentials.
   * @param key the object's key, for error messages.
   * @throws {S3Error} or the signal's reason.
   */
  async send<Output>(key: string, call: S3Call<Output>, signal: AbortSignal | undefined): Promise<Output> {
    const { credentials } = this.#options;
    for (let isRepeated = false; ; isRepeated = true) {
      let keys: Credentials | undefined;
      try {
        signal?.throwIfAborted();
        keys = await untilAborted(credentials.get(), signal);
        const output = await call(this.#client, signal === undefined ? {} : { abortSignal: signal });
        this.#hasResponded = true;
        return output;
      } catch (error) {
        signal?.throwIfAborted();
        const failure = this.#translate(key, error as ClientError, keys);
        const hasNewKeys = rejectedKeyCodes.test(failure.code ?? "") && (await credentials.replace(keys));
        // The client has taken the store's time from the response.
        const isSkewed = failure.code === "RequestTimeTooSkewed" || failure.code === "RequestExpired";
        if (isRepeated || !(hasNewKeys || isSkewed)) throw failure;
      }
    }
  }

  unavailable(key: string, reason: string, details?: ErrorDetails): S3Error {
    return new S3Error(key, `${this.#options.url} is unavailable: ${reason}`, details);
  }

  /**
   * Converts an error of AWS's client to an `S3Error`. It quotes only S3's code and message, since the rest of a
   * body may repeat the signed headers.
   */
  #translate(key: string, error: ClientError, keys: Credentials | undefined): S3Error {
    const status = error.$metadata?.httpStatusCode ?? error.$response?.statusCode;
    if (status === undefined) {
      const { code } = error as NodeJS.ErrnoException;
      const reason = explainHttpsFailure(error) ?? (error.message || String(code));
      const text = reason.replace(/^@smithy\S+ - .*timed out after (\d+ ms).*/, "no progress for $1");
      // Without keys, the error comes from their source and not from the store.
      const isTransient =
        keys !== undefined && isBrokenConnection(error) && (this.#hasResponded || code !== "ECONNREFUSED");
      return this.unavailable(key, text, { isTransient });
    }
    this.#hasResponded = true;
    const code = typeof error.Code === "string" && /^\w{1,64}$/.test(error.Code) ? error.Code : undefined;
    const message = code === undefined || /^Unknown(Error)?$/.test(error.message) ? "" : `: ${quote(error, keys)}`;
    const reason = `status ${status}${code === undefined ? "" : ` ${code}`}${message}${adviceFor(status)}`;
    const retryAfterMs = parseRetryAfterMs(error.$response?.headers["retry-after"], Date.now());
    const throttleMs = throttlingStatuses.includes(status) ? retryAfterMs : undefined;
    const isTransient = transientStatuses.includes(status) || transientCodes.test(code ?? "");
    return this.unavailable(key, reason, { status, code, throttleMs, isTransient });
  }
}

/** Whether a connection was refused, was lost or has stalled. An unknown host or a TLS failure does not count. */
function isBrokenConnection({ name, code, message }: NodeJS.ErrnoException): boolean {
  if (name === "TimeoutError" || brokenConnectionCodes.test(code ?? "")) return true;
  return /^(the connection was closed|no progress for )/.test(message);
}

function quote({ message }: Error, keys: Credentials | undefined): string {
  let text = message;
  for (const secret of [keys?.secretAccessKey, keys?.sessionToken]) if (secret) text = text.replaceAll(secret, "***");
  return text.replaceAll(/[^ -~]+/g, " ").slice(0, messageLengthMax);
}

function adviceFor(status: number): string {
  if (status === 413) return "; lower remote.storage.part.bytes, or raise the server's limit";
  const isRedirect = status >= 300 && status < 400;
  return isRedirect ? "; redirects are not followed, so check remote.storage.region and the endpoint" : "";
}
