// Leader of the replication baseline. It forwards each message on arrival to two instances of
// produce-server.ts, writes it, and acks once all three have fsynced.

import { crc32c } from "@node-rs/crc32";
import { client, type DuplexCall, identity, produceMethod, serve } from "./grpc.ts";
import type { LeaderOptions } from "./replicated-client.ts";
import { RingFile } from "./ring-file.ts";
import { announce, serverOptions } from "./server-process.ts";

const ackBytes = 16;
const acksMax = 4_096;

const options = serverOptions() as LeaderOptions;
const file = new RingFile(options);
const checksum = crc32c(Buffer.alloc(options.bytes, 1));
const acks = Buffer.alloc(ackBytes * acksMax);

function handle(call: DuplexCall): void {
  let burst: Buffer[] = [];
  let burstBytes = 0;
  let written = 0;
  let isSyncing = false;
  let acked = 0;
  /** Fsynced message count per replica, leader first. */
  const synced = [0, ...options.followerPorts.map(() => 0)];
  const followers = options.followerPorts.map((port, at) => {
    const follower = client(port, options).makeBidiStreamRequest(produceMethod, identity, identity);
    follower.on("error", () => {});
    follower.on("data", (bytes: Buffer) => onSynced(at + 1, synced[at + 1]! + bytes.length / ackBytes));
    return follower;
  });

  call.on("data", (message: Buffer) => {
    if (crc32c(message) !== checksum) throw new Error("message CRC mismatch");
    for (const follower of followers) follower.write(message);
    if (burst.push(message) === 1) setImmediate(flush);
    burstBytes += message.length;
  });
  call.on("end", () => call.end());
  call.on("error", () => {});

  function flush(): void {
    file.writeAll(burst, burstBytes);
    written += burst.length;
    burst = [];
    burstBytes = 0;
    sync();
  }

  function sync(): void {
    if (isSyncing || written === synced[0]) return;
    const until = written;
    isSyncing = true;
    file.sync(() => {
      isSyncing = false;
      onSynced(0, until);
      sync();
    });
  }

  function onSynced(replica: number, messages: number): void {
    synced[replica] = messages;
    const all = Math.min(...synced);
    for (; acked < all; acked += Math.min(all - acked, acksMax))
      call.write(acks.subarray(0, ackBytes * Math.min(all - acked, acksMax)));
  }
}

announce(await serve(produceMethod, "bidi", handle, options));
