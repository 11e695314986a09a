// A socket for tests that compare the exact bytes of a text protocol.

import { once } from "node:events";
import { connect, type Socket } from "node:net";

export class TextClient implements Disposable {
  readonly #socket: Socket;
  #received = "";
  #isClosed = false;
  #wake = () => {};

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.on("data", (chunk) => {
      this.#received += chunk.toString("latin1");
      this.#wake();
    });
    socket.on("error", () => {});
    socket.on("close", () => {
      this.#isClosed = true;
      this.#wake();
    });
  }

  static async connect(port: number): Promise<TextClient> {
    const socket = connect({ host: "127.0.0.1", port, noDelay: true });
    const client = new TextClient(socket);
    await once(socket, "connect");
    return client;
  }

  /** @param text has one character per byte. */
  send(text: string): void {
    this.#socket.write(text, "latin1");
  }

  /** Takes the input up to and including `end`. @throws if the connection closes first. */
  async readThrough(end: string): Promise<string> {
    while (!this.#received.includes(end)) {
      if (this.#isClosed) throw new Error(`closed after ${JSON.stringify(this.#received)}`);
      await this.#changed();
    }
    const length = this.#received.indexOf(end) + end.length;
    const text = this.#received.slice(0, length);
    this.#received = this.#received.slice(length);
    return text;
  }

  exchange(text: string, end: string): Promise<string> {
    this.send(text);
    return this.readThrough(end);
  }

  /** The rest of the input, once the server has closed. */
  async readToEnd(): Promise<string> {
    while (!this.#isClosed) await this.#changed();
    return this.#received;
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }

  #changed(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }
}
