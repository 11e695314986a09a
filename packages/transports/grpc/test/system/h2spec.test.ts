// h2spec's conformance cases against Varve's own HTTP/2 framing. They need a server that responds to
// `GET /` with a body, so the framing runs here without the gRPC layer.

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { clientPreface } from "../../src/node/framing/frames.ts";
import { FramedServerSession } from "../../src/node/framing/server-session.ts";
import type { ServerStream } from "../../src/node/session.ts";

const hasH2spec = spawnSync("h2spec", ["--version"]).status === 0;

/** The cases that fail. docs/decisions/0021-grpc-on-http2.md says why each cannot matter. */
const exceptions: readonly RegExp[] = [
  /DATA frame with 2\^14 octets/,
  /DATA frame that exceeds the SETTINGS_MAX_FRAME_SIZE/,
  /HEADERS frame that exceeds the SETTINGS_MAX_FRAME_SIZE/,
  /"content-length" .* the DATA frame/,
  /"content-length" .* the multiple DATA frames/,
];

/**
 * Closing a socket with unread input sends a reset. h2spec means to count that as a closed connection, but
 * does not recognize the error that current versions of Go return for it.
 */
const closedByReset = /Connection closed\s+(?:PING Frame .*\s+)?Actual: Error: read .*connection reset by peer/;

function serve(socket: Socket): void {
  const start = () => {
    const preface: Buffer | null = socket.read(clientPreface.length);
    if (preface === null) return;
    socket.off("readable", start);
    // The listener gives its own framing only a connection with a valid preface.
    if (!preface.equals(clientPreface)) return void socket.destroy();
    new FramedServerSession(socket, { streamsMax: 100, onStream, onReset() {} });
  };
  socket.on("error", () => {}).on("readable", start);
}

function onStream(stream: ServerStream): void {
  const ended = () => {
    stream.respond({ ":status": "200" });
    stream.write([Buffer.from("response")], () => {});
    stream.finish({}, () => {});
  };
  stream.start({ data() {}, ended, closed() {} });
}

test.skipIf(!hasH2spec)(
  "the framing passes h2spec, but for the recorded exceptions",
  { timeout: 300_000 },
  async () => {
    const server = createServer({ noDelay: true }, serve);
    await once(server.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void server.close());
    const { port } = server.address() as AddressInfo;
    const child = spawn("h2spec", ["--strict", "--host=127.0.0.1", `--port=${port}`, "--timeout=5"]);
    onTestFinished(() => void child.kill());
    const report = await text(child.stdout);
    const summary = report.split("Failures:")[1] ?? "";
    const failures = summary
      .split(/× \d+: /)
      .slice(1)
      .filter((failure) => !closedByReset.test(failure))
      .map((failure) => failure.split("\n")[0]);
    expect(failures, summary).toEqual(exceptions.map((pattern) => expect.stringMatching(pattern)));
    expect(report).toMatch(/ passed, 0 skipped/);
  },
);
