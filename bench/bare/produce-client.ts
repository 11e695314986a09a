// Client of the produce baseline: keeps `depth` messages in flight, or sends at a fixed rate.

import { client as connect, identity, produceMethod } from "./grpc.ts";
import { Meter } from "./meter.ts";
import type { BareLoop, BareOptions, BareResult } from "./protocol.ts";
import { startServer } from "./server-process.ts";

const ackBytes = 16;
/** Polling interval of the fixed-rate schedule. */
const tickMs = 1;

export async function runProduce(options: BareOptions): Promise<BareResult> {
  const server = await startServer("produce", options);
  const result = await driveProduce("produce", options, server.port, [server.pid]);
  await server.stop();
  return result;
}

/** @param serverPids every server process whose CPU time counts. */
export async function driveProduce(
  loop: BareLoop,
  options: BareOptions,
  port: number,
  serverPids: readonly number[],
): Promise<BareResult> {
  const meter = new Meter(loop, options);
  const client = connect(port, options);
  const call = client.makeBidiStreamRequest(produceMethod, identity, identity);
  const message = Buffer.alloc(options.bytes, 1);
  const { depth, perSecond } = options;
  const isTimed = depth === 1 || perSecond > 0;
  /** Scheduled send times of the unacked messages, oldest first. */
  const dueMs: number[] = [];
  const send = (sinceMs: number) => {
    if (isTimed) dueMs.push(sinceMs);
    call.write(message);
  };
  call.on("error", () => {});
  call.on("data", (bytes: Buffer) => {
    const acks = bytes.length / ackBytes;
    const nowMs = isTimed ? performance.now() : 0;
    if (isTimed) for (const sinceMs of dueMs.splice(0, acks)) meter.latency((nowMs - sinceMs) * 1_000);
    meter.ops += acks;
    meter.bytes += acks * options.bytes;
    if (perSecond === 0) for (let at = 0; at < acks; at++) send(nowMs);
  });
  let nextMs = performance.now();
  const sendDue = () => {
    for (; nextMs <= performance.now(); nextMs += 1_000 / perSecond) send(nextMs);
  };
  const ticks = perSecond === 0 ? undefined : setInterval(sendDue, tickMs);
  if (perSecond === 0) for (let at = 0; at < depth; at++) send(nextMs);
  const result = await meter.measure(...serverPids);
  clearInterval(ticks);
  call.cancel();
  client.close();
  return result;
}
