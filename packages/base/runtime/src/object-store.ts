// The object store port, which tiered storage uses: an S3 bucket, a directory or a simulated store.
// Keys are relative to the prefix that the operator configured. The caller retries a call that
// fails, and sets deadlines with the signal. An aborted call throws the signal's reason.

import { byteLengthOf, type OutgoingMessage, partsOf } from "./outgoing-message.ts";

/**
 * The kind of an object store's failure. `not-found` is the store's definite response; every other failure is
 * `unavailable`.
 */
export type ObjectStoreErrorKind = "not-found" | "unavailable";

export interface ObjectStoreErrorOptions {
  readonly cause?: unknown;
  readonly throttleMs?: number | undefined;
  readonly isTransient?: boolean | undefined;
}

export class ObjectStoreError extends Error {
  override readonly name = "ObjectStoreError";
  readonly kind: ObjectStoreErrorKind;
  /** The object's key, or the prefix of a listing. */
  readonly key: string;
  /** Set if the store has throttled the request: how long it asks clients to wait, or 0 if it does not say. */
  readonly throttleMs: number | undefined;
  /**
   * Whether the failure may end by itself: throttling, a server error, a timeout or a broken connection. False for
   * one that needs an operator, such as denied credentials, a missing bucket or an untrusted certificate.
   */
  readonly isTransient: boolean;

  constructor(kind: ObjectStoreErrorKind, key: string, message: string, options?: ObjectStoreErrorOptions) {
    super(`object ${key}: ${message}`, options);
    this.kind = kind;
    this.key = key;
    this.throttleMs = options?.throttleMs;
    this.isTransient = this.throttleMs !== undefined || options?.isTransient === true;
  }
}

export interface ObjectBody {
  readonly length: number;
  /** The object's content, exactly `length` bytes in all. The store may keep a chunk until `put` settles. */
  readonly chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
  /** Reports that the upload is progressing. A store that buffers chunks calls this while it sends them. */
  readonly onProgress?: (() => void) | undefined;
}

export interface PutReceipt {
  /** Whether the store returned the body's checksum. If not, only reading the object back verifies it. */
  readonly isConfirmed: boolean;
}

export interface ListedObject {
  readonly key: string;
  readonly size: number;
  /** When the object was written, on the store's wall clock. */
  readonly modifiedMs: number;
}

export interface ObjectPage {
  readonly objects: readonly ListedObject[];
  /** The token that requests the next page. Absent on the last one. */
  readonly next?: string | undefined;
}

export interface ObjectStore {
  /** Where the objects are, for messages. It holds no secret. */
  readonly url: string;
  /**
   * Creates or replaces an object atomically, and resolves once it is durable. A put that failed or
   * was aborted may still take effect, even after a later put or delete of the same key.
   * @throws {ObjectStoreError} unavailable; or the error of `body.chunks`, and then nothing is stored.
   */
  put(key: string, body: ObjectBody, signal?: AbortSignal): Promise<PutReceipt>;
  /**
   * Reads `length` bytes, at least 1, from `position`; fewer at the end of the object, and none past
   * it. The caller owns the result, and must verify it. It may be leased: a release lets the store reuse it.
   * @throws {ObjectStoreError}
   */
  get(key: string, position: number, length: number, signal?: AbortSignal): Promise<Uint8Array>;
  /**
   * One page of the objects whose keys start with `prefix`, in no particular order. An object that is
   * written or deleted between pages may be left out.
   * @param prefix "", or a key followed by "/".
   * @param page the previous page's `next`.
   * @throws {ObjectStoreError} unavailable.
   */
  list(prefix: string, page?: string, signal?: AbortSignal): Promise<ObjectPage>;
  /**
   * Lists the "directories" under a prefix: the distinct parts that follow it and precede a "/", such as "b" for
   * "a/" and "a/b/c". A part may outlast its objects.
   * @throws {ObjectStoreError} unavailable.
   */
  listDirectories(prefix: string, signal?: AbortSignal): Promise<readonly string[]>;
  /**
   * Deletes an object, and succeeds if it does not exist. Like a put, a failed delete may still take effect.
   * @throws {ObjectStoreError} unavailable.
   */
  delete(key: string, signal?: AbortSignal): Promise<void>;
}

/** The longest object key. S3 allows 1,024 bytes, including the configured prefix. */
const keyLengthMax = 512;
const keyPattern = /^[\w-][\w.-]*(\/[\w-][\w.-]*)*$/;

/**
 * Whether the text is a valid object key: a path of letters, digits, `_`, `-` and `.`. No part starts with a dot,
 * so none escapes the prefix.
 */
export function isObjectKey(key: string): boolean {
  return key.length <= keyLengthMax && keyPattern.test(key);
}

/**
 * Validates an object key.
 * @throws {RangeError} if it is invalid.
 */
export function checkObjectKey(key: string): void {
  if (!isObjectKey(key)) throw new RangeError(`invalid object key ${JSON.stringify(key)}`);
}

/**
 * Validates a prefix for listing objects.
 * @throws {RangeError} unless it is "", or a key followed by "/".
 */
export function checkObjectPrefix(prefix: string): void {
  if (prefix === "" || (prefix.endsWith("/") && isObjectKey(prefix.slice(0, -1)))) return;
  throw new RangeError(`invalid object prefix ${JSON.stringify(prefix)}`);
}

export function bodyOf(bytes: OutgoingMessage): ObjectBody {
  return { length: byteLengthOf(bytes), chunks: partsOf(bytes) };
}

/**
 * Yields the chunks of an object's body.
 * @throws {RangeError} if they do not add up to its length.
 */
export async function* checkedChunks(key: string, body: ObjectBody): AsyncGenerator<Uint8Array> {
  let length = 0;
  for await (const chunk of body.chunks) {
    length += chunk.length;
    if (length > body.length) break;
    yield chunk;
  }
  if (length !== body.length) throw new RangeError(`object ${key}: the body is not ${body.length} bytes long`);
}
