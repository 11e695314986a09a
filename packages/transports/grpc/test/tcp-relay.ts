// A loopback TCP relay that drops connections on demand or after a byte count, and can choose the
// listener's framing for its clients.

import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { connect, createServer, type Server, type Socket } from "node:net";
import { chooseFraming, type Framing } from "./raw-http2.ts";

export class Relay {
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();
  /** Upstream bytes left before the relay drops all connections. */
  #upBytesLeft = Number.POSITIVE_INFINITY;
  readonly #framing: Framing | undefined;

  /** @param framing adds or removes Varve's marker. It needs plaintext HTTP/2. */
  constructor(framing?: Framing) {
    this.#framing = framing;
  }

  /** @returns an address that leads to `address`. */
  async route(address: string): Promise<string> {
    const [host, port] = address.split(":") as [string, string];
    const server = createServer({ noDelay: true }, (near) =>
      this.#join(near, connect({ host, port: Number(port), noDelay: true })),
    );
    this.#servers.push(server);
    server.listen(0, "127.0.0.1");
    await once(server, "listening");
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  cut(): void {
    for (const socket of this.#sockets) socket.resetAndDestroy();
    this.#upBytesLeft = Number.POSITIVE_INFINITY;
  }

  /** Stops forwarding on the open connections, without closing them. */
  silence(): void {
    for (const socket of this.#sockets) socket.unpipe().pause();
  }

  cutAfter(bytes: number): void {
    this.#upBytesLeft = bytes;
  }

  async close(): Promise<void> {
    this.cut();
    for (const server of this.#servers) {
      server.close();
      await once(server, "close");
    }
  }

  #join(near: Socket, far: Socket): void {
    for (const [socket, other] of [
      [near, far],
      [far, near],
    ] as const) {
      this.#sockets.add(socket);
      socket.on("error", () => {});
      socket.on("close", () => {
        this.#sockets.delete(socket);
        other.destroy();
      });
    }
    far.pipe(near);
    let framing = this.#framing;
    let first = Buffer.alloc(0);
    near.on("data", (chunk: Buffer) => {
      if (framing !== undefined) first = Buffer.concat([first, chunk]);
      const bytes = framing === undefined ? chunk : chooseFraming(framing, first);
      if (bytes === undefined) return;
      framing = undefined;
      const passed = bytes.subarray(0, Math.min(bytes.length, this.#upBytesLeft));
      this.#upBytesLeft -= passed.length;
      if (!far.write(passed)) near.pause();
      if (this.#upBytesLeft === 0) far.end(() => this.cut());
    });
    far.on("drain", () => near.resume());
  }
}
