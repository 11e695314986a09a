// Uploads one object to S3: with one request, or in parts that are retried one by one. Every request
// carries a checksum, so that the store rejects corrupt bytes, and every response is compared with it.

import { Readable } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";
import {
  AbortMultipartUploadCommand,
  type CompletedPart,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  PutObjectCommand,
  type PutObjectCommandInput,
  UploadPartCommand,
} from "@aws-sdk/client-s3";
import { checkedChunks, type ObjectBody, type PutReceipt, releaseAll, untilAborted } from "@varve/runtime";
import { type S3Call, type S3Connection, S3Error } from "./s3-connection.ts";
import { type ChecksumKind, compositeChecksum, type Part, partsOf } from "./s3-parts.ts";

export interface UploadSettings {
  /** The size of an upload's parts. An object that is no longer than this takes one request. */
  readonly partBytes: number;
  readonly checksum: ChecksumKind;
  readonly headers: Pick<PutObjectCommandInput, "ServerSideEncryption" | "SSEKMSKeyId" | "StorageClass">;
}

export interface S3UploadOptions extends UploadSettings {
  readonly connection: S3Connection;
  readonly key: string;
  readonly target: { readonly Bucket: string; readonly Key: string };
  readonly body: ObjectBody;
  readonly signal: AbortSignal | undefined;
}

interface Confirmation {
  readonly ETag?: string | undefined;
  readonly ChecksumCRC32?: string | undefined;
}

const attemptsMax = 5;
const firstBackoffMs = 100;
/** The longest wait between attempts. The caller is left to wait for a store that asks for more, or it would time out. */
const backoffMsMax = 10_000;
/** How many bytes of an upload are sent between reports of progress, so that a slow link does not look stalled. */
const sliceBytes = 262_144;

export class S3Upload {
  readonly #options: S3UploadOptions;
  readonly #parts: AsyncGenerator<Part>;

  constructor(options: S3UploadOptions) {
    const { key, body, partBytes, checksum } = options;
    this.#options = options;
    this.#parts = partsOf(checkedChunks(key, body), partBytes, checksum);
  }

  /** Uploads the object, with one request or in parts. The receipt says whether the store confirmed its checksum. */
  async run(): Promise<PutReceipt> {
    const { body, partBytes } = this.#options;
    return { isConfirmed: await (body.length > partBytes ? this.#putParts() : this.#putWhole()) };
  }

  get #objectFields(): UploadSettings["headers"] & S3UploadOptions["target"] & { readonly ContentType: string } {
    return { ...this.#options.target, ...this.#options.headers, ContentType: "application/octet-stream" };
  }

  async #putWhole(): Promise<boolean> {
    const { connection, key, signal } = this.#options;
    const part: Part = (await this.#parts.next()).value;
    const put: S3Call<Confirmation> = (client, options) =>
      client.send(new PutObjectCommand({ ...this.#objectFields, ...this.#bodyFields(part) }), options);
    const response = this.#withETag(await connection.send(key, put, signal));
    releaseAll(part.chunks);
    return this.#confirms(response, part.checksum, "");
  }

  async #putParts(): Promise<boolean> {
    const { connection, key, target, checksum } = this.#options;
    const fields = { ...this.#objectFields, ...(checksum === "crc32" && { ChecksumAlgorithm: "CRC32" as const }) };
    const { UploadId } = await this.#retry((client, options) =>
      client.send(new CreateMultipartUploadCommand(fields), options),
    );
    if (!UploadId) throw connection.unavailable(key, "it started an upload without an id");
    try {
      const { parts, checksums } = await this.#sendParts(UploadId);
      const input = { ...target, UploadId, MultipartUpload: { Parts: parts } };
      const response = await this.#retry((client, options) =>
        client.send(new CompleteMultipartUploadCommand(input), options),
      );
      return this.#confirms(response, compositeChecksum(checksums, checksum), `-${parts.length}`);
    } catch (error) {
      // The store bills for the parts until then. Its lifecycle rule removes those that this misses.
      const abort: S3Call<unknown> = (client, options) =>
        client.send(new AbortMultipartUploadCommand({ ...target, UploadId }), options);
      connection.send(key, abort, undefined).catch(() => {});
      throw error;
    }
  }

  /** Sends the parts of a multipart upload, reading the next while one is being sent. */
  async #sendParts(UploadId: string): Promise<{ readonly parts: CompletedPart[]; readonly checksums: Buffer[] }> {
    const parts: CompletedPart[] = [];
    const checksums: Buffer[] = [];
    let sending: Promise<unknown> | undefined;
    try {
      for await (const part of this.#parts) {
        await sending;
        sending = this.#sendPart(UploadId, checksums.push(part.checksum), part).then((sent) => parts.push(sent));
        sending.catch(() => {});
      }
    } finally {
      // No part may be in flight when the upload is aborted.
      await sending?.catch(() => {});
    }
    await sending;
    return { parts, checksums };
  }

  async #sendPart(UploadId: string, PartNumber: number, part: Part): Promise<CompletedPart> {
    const { target, checksum } = this.#options;
    const { ETag } = await this.#retry(async (client, options) => {
      const command = new UploadPartCommand({ ...target, UploadId, PartNumber, ...this.#bodyFields(part) });
      return this.#withETag(await client.send(command, options));
    });
    // After a failure a socket may still hold them, so they are left to the garbage collector.
    releaseAll(part.chunks);
    return { PartNumber, ETag, ...(checksum === "crc32" && { ChecksumCRC32: part.checksum.toString("base64") }) };
  }

  #bodyFields({ chunks, length, checksum }: Part): Pick<PutObjectCommandInput, "ContentLength"> & { Body: Readable } {
    const { body, checksum: kind } = this.#options;
    function* slices(): Generator<Uint8Array> {
      for (const chunk of chunks) {
        for (let at = 0; at < chunk.length; at += sliceBytes) {
          body.onProgress?.();
          yield chunk.subarray(at, at + sliceBytes);
        }
      }
    }
    const header = kind === "md5" ? "ContentMD5" : "ChecksumCRC32";
    const Body = Readable.from(slices(), { objectMode: false });
    return { Body, ContentLength: length, [header]: checksum.toString("base64") };
  }

  #withETag(response: Confirmation): Confirmation {
    if (response.ETag) return response;
    throw new Error("the response to an upload has no ETag; is a proxy responding in the store's place?");
  }

  /**
   * Whether an S3 response confirms the upload's checksum. A mismatch need not be corruption: a server that
   * encrypts may return any ETag.
   */
  #confirms({ ETag, ChecksumCRC32 }: Confirmation, checksum: Buffer, suffix: string): boolean {
    if (this.#options.checksum === "crc32") return ChecksumCRC32 === checksum.toString("base64") + suffix;
    return ETag?.replaceAll('"', "").toLowerCase() === checksum.toString("hex") + suffix;
  }

  async #retry<Output>(call: S3Call<Output>): Promise<Output> {
    const { connection, key, body, signal } = this.#options;
    for (let attempt = 1; ; attempt++) {
      let backoffMs = firstBackoffMs * 2 ** (attempt - 1);
      try {
        body.onProgress?.();
        return await connection.send(key, call, signal);
      } catch (error) {
        const isFinal = !(error instanceof S3Error) || [403, 404, 413, 501].includes(error.status ?? 0);
        if (isFinal || attempt === attemptsMax) throw error;
        backoffMs = Math.max(backoffMs, error.throttleMs ?? 0);
        if (backoffMs > backoffMsMax) throw error;
      }
      await untilAborted(delay(backoffMs), signal);
    }
  }
}
