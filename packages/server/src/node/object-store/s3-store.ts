// An object store on the S3 API, through AWS's client.

import type { Readable } from "node:stream";
import {
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  type ListObjectsV2CommandOutput,
} from "@aws-sdk/client-s3";
import {
  checkObjectKey,
  checkObjectPrefix,
  isObjectKey,
  type ListedObject,
  type ObjectBody,
  type ObjectPage,
  type ObjectStore,
  ObjectStoreError,
  type PutReceipt,
} from "@varve/runtime";
import { type S3Call, S3Connection, type S3ConnectionOptions, S3Error } from "./s3-connection.ts";
import type { S3Ranges } from "./s3-ranges.ts";
import { S3Upload, type UploadSettings } from "./s3-upload.ts";

export interface S3StoreOptions extends Omit<S3ConnectionOptions, "url"> {
  readonly bucket: string;
  /** The prefix of all keys in the bucket. It is empty, or ends with a slash. */
  readonly prefix: string;
  readonly upload: UploadSettings;
  /** Downloads large ranges. Undefined behind a proxy, where the client sends every request. */
  readonly ranges?: S3Ranges | undefined;
  readonly pageObjectsMax?: number;
}

export class S3Store implements ObjectStore {
  readonly url: string;
  readonly #options: S3StoreOptions;
  readonly #connection: S3Connection;

  constructor(options: S3StoreOptions) {
    this.#options = options;
    this.url = `s3://${options.bucket}/${options.prefix}`.slice(0, -1);
    this.#connection = new S3Connection({ ...options, url: this.url });
  }

  async put(key: string, body: ObjectBody, signal?: AbortSignal): Promise<PutReceipt> {
    const target = this.#targetOf(key);
    return new S3Upload({ ...this.#options.upload, connection: this.#connection, key, target, body, signal }).run();
  }

  async get(key: string, position: number, length: number, signal?: AbortSignal): Promise<Uint8Array> {
    const input = { ...this.#targetOf(key), Range: `bytes=${position}-${position + length - 1}` };
    const read: S3Call<Uint8Array> = async (client, options) => {
      const range = await this.#options.ranges?.get(client, input.Key, position, length, signal);
      if (range !== undefined) return range;
      const { Body, $metadata } = await client.send(new GetObjectCommand(input), options);
      // The handler has collected the body in one chunk.
      const [chunk = Buffer.alloc(0)] = (await (Body as Readable).toArray()) as Buffer[];
      const bytes = new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length);
      return $metadata.httpStatusCode === 200 ? bytes.subarray(position) : bytes;
    };
    try {
      return await this.#connection.send(key, read, signal);
    } catch (error) {
      if (error instanceof S3Error && error.status === 416 && error.code !== undefined) return new Uint8Array(0);
      throw isMissingKey(error) ? new ObjectStoreError("not-found", key, `not found in ${this.url}`) : error;
    }
  }

  async list(prefix: string, page?: string, signal?: AbortSignal): Promise<ObjectPage> {
    const { Contents = [], NextContinuationToken: next } = await this.#listPage(prefix, undefined, page, signal);
    const root = this.#options.prefix;
    const objects: ListedObject[] = [];
    for (const { Key: name = "", Size: size, LastModified } of Contents) {
      const key = name.slice(root.length);
      // Other programs' objects may have names that no call accepts.
      if (!name.startsWith(root + prefix) || !isObjectKey(key)) continue;
      if (size === undefined || LastModified === undefined)
        throw this.#connection.unavailable(key, "its listing has no size or date");
      objects.push({ key, size, modifiedMs: LastModified.getTime() });
    }
    return { objects, next };
  }

  async listDirectories(prefix: string, signal?: AbortSignal): Promise<readonly string[]> {
    const parent = this.#options.prefix + prefix;
    const names = new Set<string>();
    let page: string | undefined;
    do {
      const { CommonPrefixes = [], NextContinuationToken } = await this.#listPage(prefix, "/", page, signal);
      for (const { Prefix: path = "" } of CommonPrefixes) {
        const name = path.slice(parent.length, -1);
        if (path.startsWith(parent) && isObjectKey(name)) names.add(name);
      }
      page = NextContinuationToken;
    } while (page !== undefined);
    return [...names];
  }

  async delete(key: string, signal?: AbortSignal): Promise<void> {
    const target = this.#targetOf(key);
    const remove: S3Call<unknown> = (client, options) => client.send(new DeleteObjectCommand(target), options);
    await this.#connection.send(key, remove, signal).catch((error: unknown) => {
      if (!isMissingKey(error)) throw error;
    });
  }

  /** Lists one page of the objects under a prefix. The last page has no `NextContinuationToken`. */
  async #listPage(
    prefix: string,
    delimiter: string | undefined,
    page: string | undefined,
    signal: AbortSignal | undefined,
  ): Promise<ListObjectsV2CommandOutput> {
    checkObjectPrefix(prefix);
    const { bucket: Bucket, prefix: root, pageObjectsMax: MaxKeys = 1_000 } = this.#options;
    const input = { Bucket, MaxKeys, Prefix: root + prefix, Delimiter: delimiter, ContinuationToken: page };
    const listing = await this.#connection.send(
      prefix,
      (client, options) => client.send(new ListObjectsV2Command(input), options),
      signal,
    );
    const { IsTruncated, NextContinuationToken: next } = listing;
    if (!IsTruncated) return { ...listing, NextContinuationToken: undefined };
    if (next && next !== page) return listing;
    throw this.#connection.unavailable(prefix, "a truncated listing does not lead to the next page");
  }

  #targetOf(key: string): { readonly Bucket: string; readonly Key: string } {
    checkObjectKey(key);
    return { Bucket: this.#options.bucket, Key: this.#options.prefix + key };
  }
}

/**
 * Whether an S3 error says that the object does not exist. Any other 404, as for a missing bucket or from a proxy,
 * says nothing about the object.
 */
function isMissingKey(error: unknown): boolean {
  return error instanceof S3Error && error.status === 404 && error.code === "NoSuchKey";
}
