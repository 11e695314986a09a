// A loopback TCP proxy that limits the bytes per second of each connection and direction.

import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { pipeline } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";

const sliceBytes = 8_192;

export class ThrottlingProxy implements Disposable {
  targetPort = 0;
  forwardedBytes = 0;
  /** Discards all bytes and closes nothing, like a machine that has lost power. */
  isSilent = false;
  readonly #bytesPerMs: number;
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer((client) => {
    const target = connect(this.targetPort, "127.0.0.1");
    this.#forward(client, target);
    this.#forward(target, client);
  });

  constructor(bytesPerMs: number) {
    this.#bytesPerMs = bytesPerMs;
  }

  async listen(): Promise<string> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  [Symbol.dispose](): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #forward(from: Socket, to: Socket): void {
    this.#sockets.add(from.setNoDelay());
    pipeline(from, (chunks) => this.#throttle(chunks), to).catch(() => to.destroy());
  }

  async *#throttle(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      for (let at = 0; at < chunk.length && !this.isSilent; at += sliceBytes) {
        const slice = chunk.subarray(at, at + sliceBytes);
        await sleep(slice.length / this.#bytesPerMs);
        this.forwardedBytes += slice.length;
        yield slice;
      }
    }
  }
}
