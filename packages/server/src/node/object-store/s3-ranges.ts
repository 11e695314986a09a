// Downloads large ranges of S3 objects on connections of its own, with AWS's signer but without the rest
// of its client. It takes only the expected response, and leaves every other one for the client to interpret.

import { validateHeaderValue } from "node:http";
import type { S3Client } from "@aws-sdk/client-s3";
import { isObjectKey, slabBytesMin } from "@varve/runtime";
import { type AcceptsResponse, RangeSocket } from "./range-socket.ts";
import { isObjectRange } from "./s3-handler.ts";

export interface S3RangesOptions {
  /** The bucket's URL, which ends with a slash. */
  readonly bucketUrl: URL;
  readonly region: string;
  /** How long a download may receive nothing before it fails. */
  readonly stallMsMax: number;
}

/**
 * How long range downloads that bypass AWS's client are suspended after an unexpected response. That request is
 * repeated through AWS's client, which also sends all requests meanwhile, so that a failing store does not get
 * each twice.
 */
const suspensionMs = 10_000;

export class S3Ranges {
  readonly #options: S3RangesOptions;
  /** The connections without a download, the most recently used last. They close themselves when idle. */
  #idle: RangeSocket[] = [];
  #suspendedUntilMs = 0;

  constructor(options: S3RangesOptions) {
    this.#options = options;
  }

  /**
   * Downloads a range of an S3 object without AWS's client.
   * @param key the object's key in the bucket.
   * @returns undefined if that client must send the request.
   * @throws the connection's error, or the signal's reason.
   */
  async get(
    client: S3Client,
    key: string,
    position: number,
    length: number,
    signal: AbortSignal | undefined,
  ): Promise<Uint8Array | undefined> {
    // Other keys would have to be escaped.
    if (length < slabBytesMin || !isObjectKey(key) || performance.now() < this.#suspendedUntilMs) return undefined;
    const request = await this.#signedRequest(client, key, `bytes=${position}-${position + length - 1}`);
    this.#idle = this.#idle.filter(({ isClosed }) => !isClosed);
    const socket = this.#idle.pop() ?? new RangeSocket(this.#options.bucketUrl, this.#options.stallMsMax);
    const accepts: AcceptsResponse = (head, bytes) =>
      (head.statusCode === 206 || position === 0) && bytes <= length && isObjectRange(head, position, bytes);
    const body = await socket.get(request, accepts, signal);
    if (body === undefined) this.#suspendedUntilMs = performance.now() + suspensionMs;
    else this.#idle.push(socket);
    return body;
  }

  async #signedRequest({ config }: S3Client, key: string, range: string): Promise<string> {
    const { bucketUrl, region } = this.#options;
    const { protocol, hostname, host, pathname } = bucketUrl;
    const request = { method: "GET", protocol, hostname, path: pathname + key, headers: { host, range } };
    const signingDate = new Date(Date.now() + config.systemClockOffset);
    const signer = await config.signer();
    const { headers } = await signer.sign(request, { signingDate, signingRegion: region, signingService: "s3" });
    let text = `GET ${request.path} HTTP/1.1\r\nuser-agent: varve\r\n`;
    for (const [name, value] of Object.entries(headers)) {
      validateHeaderValue(name, value);
      text += `${name}: ${value}\r\n`;
    }
    return `${text}\r\n`;
  }
}
