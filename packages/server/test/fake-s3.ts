// A small S3 server on loopback, with one bucket. It checks no signature: the test against SeaweedFS does.

import { createHash } from "node:crypto";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { crc32 } from "node:zlib";

export interface FakeS3 extends AsyncDisposable {
  readonly endpoint: string;
  readonly objects: Map<string, Buffer>;
  /** The parts of unfinished uploads, by upload id. */
  readonly uploads: Map<string, Buffer[]>;
  readonly requests: IncomingMessage[];
  /** Handles requests instead of the bucket. */
  override: ((request: IncomingMessage, response: ServerResponse) => void) | undefined;
  /** Sees each request before the bucket, which skips it if the response has ended. It may change the body. */
  proxy: ((request: IncomingMessage, response: ServerResponse, body: Buffer) => unknown) | undefined;
}

export async function startFakeS3(): Promise<FakeS3> {
  const server = createServer((request, response) => {
    fake.requests.push(request);
    if (fake.override !== undefined) return fake.override(request, response);
    const chunks: Buffer[] = [];
    request.on("data", (chunk) => chunks.push(chunk));
    request.on("end", () => {
      const body = Buffer.concat(chunks);
      fake.proxy?.(request, response, body);
      if (!response.writableEnded) respond(fake, request, body, response);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const fake: FakeS3 = {
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    objects: new Map(),
    uploads: new Map(),
    requests: [],
    override: undefined,
    proxy: undefined,
    [Symbol.asyncDispose]: async () => void server.close().closeAllConnections(),
  };
  return fake;
}

export function sendError(response: ServerResponse, status: number, code: string, message?: string): void {
  response
    .writeHead(status)
    .end(`<Error><Code>${code}</Code>${message ? `<Message>${message}</Message>` : ""}</Error>`);
}

const md5Of = (bytes: Buffer): Buffer => createHash("md5").update(bytes).digest();
const crcOf = (bytes: Buffer): Buffer => Buffer.from(crc32(bytes).toString(16).padStart(8, "0"), "hex");

function respond(fake: FakeS3, request: IncomingMessage, body: Buffer, response: ServerResponse): unknown {
  const { objects, uploads } = fake;
  const { pathname, searchParams: query } = new URL(request.url ?? "", "http://127.0.0.1");
  if (!pathname.startsWith("/bucket/")) return sendError(response, 404, "NoSuchBucket");
  const key = pathname.slice("/bucket/".length);
  const uploadId = query.get("uploadId");
  const parts = uploads.get(uploadId ?? "");
  if (uploadId !== null && parts === undefined) return sendError(response, 404, "NoSuchUpload");
  if (request.method === "PUT") {
    const { "content-md5": md5, "x-amz-checksum-crc32": crc } = request.headers;
    if ((md5 && md5 !== md5Of(body).toString("base64")) || (crc && crc !== crcOf(body).toString("base64")))
      return sendError(response, 400, "BadDigest");
    if (parts === undefined) objects.set(key, body);
    else parts[Number(query.get("partNumber")) - 1] = body;
    if (!response.hasHeader("etag")) response.setHeader("etag", `"${md5Of(body).toString("hex")}"`);
    return response.writeHead(200, crc ? { "x-amz-checksum-crc32": crc } : {}).end();
  }
  if (request.method === "POST" && parts === undefined) {
    const id = String(fake.requests.length);
    uploads.set(id, []);
    return response.end(`<InitiateMultipartUploadResult><UploadId>${id}</UploadId></InitiateMultipartUploadResult>`);
  }
  if (request.method === "POST" && parts !== undefined) {
    uploads.delete(uploadId!);
    objects.set(key, Buffer.concat(parts));
    const etag = `<ETag>"${md5Of(Buffer.concat(parts.map(md5Of))).toString("hex")}-${parts.length}"</ETag>`;
    const crc = `<ChecksumCRC32>${crcOf(Buffer.concat(parts.map(crcOf))).toString("base64")}-${parts.length}</ChecksumCRC32>`;
    return response.end(`<CompleteMultipartUploadResult>${etag}${crc}</CompleteMultipartUploadResult>`);
  }
  if (request.method === "DELETE")
    return response.writeHead((uploadId === null ? objects.delete(key) : uploads.delete(uploadId)) ? 204 : 200).end();
  if (key === "") return response.end(listing(objects, query));
  const object = objects.get(key);
  if (object === undefined) return sendError(response, 404, "NoSuchKey");
  const [start = 0, last = 0] = request.headers.range?.match(/\d+/g)?.map(Number) ?? [];
  if (start >= object.length) return sendError(response, 416, "InvalidRange");
  const range = `bytes ${start}-${Math.min(last, object.length - 1)}/${object.length}`;
  const bytes = object.subarray(start, last + 1);
  return response.writeHead(206, { "content-range": range, "content-length": bytes.length }).end(bytes);
}

function listing(objects: Map<string, Buffer>, query: URLSearchParams): string {
  const prefix = query.get("prefix") ?? "";
  const after = query.get("continuation-token")?.slice("& ".length) ?? "";
  const nameOf = (key: string) => (query.has("delimiter") && key.slice(0, key.indexOf("/", prefix.length) + 1)) || key;
  const names = [...new Set([...objects.keys()].filter((key) => key.startsWith(prefix)).map(nameOf))]
    .filter((name) => name > after)
    .sort();
  const page = names.slice(0, Number(query.get("max-keys")));
  const entries = page.map((name) =>
    name.endsWith("/")
      ? `<CommonPrefixes><Prefix>${name}</Prefix></CommonPrefixes>`
      : `<Contents><Key>${name}</Key><Size>${objects.get(name)?.length}</Size><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>`,
  );
  const next = `<IsTruncated>${names.length > page.length}</IsTruncated><NextContinuationToken>&amp;&#32;${page.at(-1)}</NextContinuationToken>`;
  return `<ListBucketResult>${next}${entries.join("")}</ListBucketResult>`;
}
