// Keeps local clusters from drawing each other's random ports.
//
// A node's TCP ports look free until it has started, and again while it is down. A cluster that drew one
// of them then would keep that node from starting. So each cluster binds the UDP ports with the same
// numbers, which every process on the machine can see, and which the system frees when the owner dies.

import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";

export class PortReservations {
  readonly #sockets = new Map<number, Socket>();

  /**
   * Reserves a TCP port against other local clusters, by binding the UDP port with the same number.
   * @returns false if the port has another owner. Where UDP is unavailable, every port counts as reserved.
   */
  async reserve(port: number): Promise<boolean> {
    if (this.#sockets.has(port)) return true;
    const socket = createSocket("udp4");
    try {
      await once(socket.bind({ port, address: "127.0.0.1", exclusive: true }), "listening");
    } catch (error) {
      socket.close();
      return (error as NodeJS.ErrnoException).code !== "EADDRINUSE";
    }
    // The socket carries no data, so its errors do not matter.
    this.#sockets.set(port, socket.on("error", () => {}).unref());
    return true;
  }

  async releaseAll(): Promise<void> {
    const sockets = [...this.#sockets.values()];
    this.#sockets.clear();
    await Promise.all(sockets.map((socket) => once(socket.close(), "close")));
  }
}
