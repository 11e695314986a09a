// Compares the HTTP/1.1 server with `node:http` on seeded streams of requests, without sockets.
// VARVE_HTTP_SEEDS sets how many streams each test reads, and VARVE_HTTP_FIRST_SEED where it starts.

import { createServer, type IncomingMessage, METHODS } from "node:http";
import { Duplex } from "node:stream";
import { setImmediate } from "node:timers/promises";
import { type Connection, serveHttp } from "@varve/listener";
import { expect, test } from "vitest";
import { mutate, type Random, split, validStream } from "./http-streams.ts";

const seedCount = Number(process.env.VARVE_HTTP_SEEDS ?? 1_500);
const firstSeed = Number(process.env.VARVE_HTTP_FIRST_SEED ?? 1);

interface Request {
  readonly method: string;
  readonly target: string;
  readonly headers: ReadonlyMap<string, string>;
  readonly body: string;
}

/** Mulberry32. */
function randomOf(seed: number): Random {
  let state = Math.imul(seed, 0x9e37_79b1);
  return (bound) => {
    state = (state + 0x6d2b_79f5) | 0;
    let bits = Math.imul(state ^ (state >>> 15), 1 | state);
    bits = (bits + Math.imul(bits ^ (bits >>> 7), 61 | bits)) ^ bits;
    return Math.floor((((bits ^ (bits >>> 14)) >>> 0) / 2 ** 32) * bound);
  };
}

/** The requests that reach the service. As the host does, it offers unhandled input again after a hold. */
async function readByVarve(reads: readonly string[]): Promise<Request[]> {
  const requests: Request[] = [];
  const server = serveHttp({
    bodyBytesMax: 1_048_576,
    async handle({ method, target, headers, body }) {
      requests.push({ method, target, headers, body: Buffer.from(body).toString("latin1") });
      return { status: 204 };
    },
    reject: (status) => ({ status }),
  });
  let held: Promise<void> | undefined;
  const connection = {
    isClosed: false,
    needsCredentials: true,
    send: () => true,
    setIdleTimeout() {},
    hold() {
      const { promise, resolve } = Promise.withResolvers<void>();
      held = promise;
      return resolve;
    },
    close() {
      connection.isClosed = true;
    },
    crash(error: unknown) {
      throw error;
    },
  };
  const handler = server.accept(connection as unknown as Connection);
  let input = "";
  for (const read of reads) {
    input += read;
    do {
      held = undefined;
      if (!connection.isClosed) input = input.slice(handler.receive(Buffer.from(input, "latin1")));
      if (held !== undefined) await Promise.race([held, setImmediate()]);
    } while (held !== undefined);
  }
  return requests;
}

/** The requests that `node:http` reads to their end. */
async function readByNode(text: string): Promise<Request[]> {
  const started: { readonly message: IncomingMessage; readonly chunks: Buffer[] }[] = [];
  const server = createServer((message) => {
    const chunks: Buffer[] = [];
    started.push({ message, chunks });
    message.on("data", (chunk: Buffer) => chunks.push(chunk)).on("error", () => {});
  });
  // The default listener would destroy the requests before the malformed one too.
  server.on("clientError", () => {});
  const socket = new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() });
  server.emit("connection", socket);
  socket.push(Buffer.from(text, "latin1"));
  await setImmediate();
  const complete = started.filter(({ message }) => message.complete);
  socket.destroy();
  return complete.map(({ message: { method, url, headersDistinct }, chunks }) => ({
    method: method!,
    target: url!.replace(/^https?:\/\/[^/]*\/?/i, "/"),
    headers: new Map(Object.entries(headersDistinct).map(([name, values]) => [name, values!.join(",")])),
    body: Buffer.concat(chunks).toString("latin1"),
  }));
}

/** Leaves out what `node:http` is known not to read, although it is valid. */
function comparable(requests: readonly Request[]): readonly Request[] {
  // Any token is a method (RFC 9110, section 9.1), but Node knows only a list. A server may also ignore an Upgrade and
  // go on (section 7.8), but Node drops the rest of that read.
  const end = requests.findIndex(
    ({ method }, index) => !METHODS.includes(method) || requests[index - 1]?.headers.has("upgrade"),
  );
  return end < 0 ? requests : requests.slice(0, end);
}

/** RFC 9110 allows tabs after a field's value, but Node then does not recognize the coding. */
function withoutCodingTabs(text: string): string {
  return text.replaceAll(/^transfer-encoding:[\t ]*chunked[\t ]+$/gim, (line) => line.replaceAll("\t", " "));
}

/** RFC 9112 tolerates blanks around the separators of chunk extensions, but Node does not. */
function withoutExtensionBlanks(text: string): string {
  return text.replaceAll(/^[\da-f]+;.*$/gim, (line) => line.replaceAll(/[\t ]*([;=])[\t ]*/g, "$1"));
}

test("blanks may surround the separators of chunk extensions", async () => {
  const text = "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n2; a = b ;c\r\nhi\r\n0\r\n\r\n";
  expect(await readByVarve([text])).toMatchObject([{ body: "hi" }]);
});

test("a tab may follow the transfer coding", async () => {
  const text = "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\t\r\n\r\n2\r\nhi\r\n0\r\n\r\n";
  expect(await readByVarve([text])).toMatchObject([{ body: "hi" }]);
});

const seeds = (count: number) => Array.from({ length: count }, (_, index) => firstSeed + index);

test("valid requests are read as node:http reads them, however they are pipelined and split", async () => {
  for (const seed of seeds(Math.ceil(seedCount / 5))) {
    const random = randomOf(seed);
    const { text, count } = validStream(random);
    const label = `seed ${seed}: ${JSON.stringify(text)}`;
    const requests = await readByVarve(split(random, text));
    expect(requests, label).toHaveLength(count);
    expect(requests, label).toEqual(await readByNode(text));
  }
});

test("a mutated request is rejected, or read as node:http reads it, however it is split", async () => {
  const outcomes = { accepted: 0, rejected: 0 };
  for (const seed of seeds(seedCount)) {
    const random = randomOf(seed);
    let { text, count } = validStream(random);
    for (let left = 1 + random(2); left > 0; left -= 1) text = mutate(random, text);
    const label = `seed ${seed}: ${JSON.stringify(text)}`;
    const requests = await readByVarve(split(random, text));
    expect(requests, label).toEqual(await readByVarve([text]));
    const compared = comparable(requests);
    expect(compared, label).toEqual(
      (await readByNode(withoutExtensionBlanks(withoutCodingTabs(text)))).slice(0, compared.length),
    );
    outcomes[requests.length < count ? "rejected" : "accepted"] += 1;
  }
  // Mutations that always break a request, or never, would prove little.
  expect(outcomes.accepted).toBeGreaterThanOrEqual(Math.floor(seedCount / 20));
  expect(outcomes.rejected).toBeGreaterThanOrEqual(Math.floor(seedCount / 20));
});
