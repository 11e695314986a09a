// Calls in both directions over a process's IPC channel. Arguments and results travel as JSON.

type Message =
  | { readonly kind: "call"; readonly id: number; readonly name: string; readonly args: readonly unknown[] }
  | { readonly kind: "result"; readonly id: number; readonly value: unknown };

type Methods = Record<string, (...args: readonly unknown[]) => Promise<unknown>>;

/**
 * Makes calls in both directions over a process's IPC channel. Both ends are the same program, so messages are not
 * validated. A method that rejects ends its process.
 */
export class Channel<Remote extends object> {
  /** A proxy for the other process's methods. Its calls never settle if that process exits. */
  readonly remote: Remote;
  readonly #local: object;
  readonly #send: (message: object) => void;
  readonly #pending = new Map<number, (value: unknown) => void>();
  #lastId = 0;
  #isClosed = false;

  constructor(local: object, send: (message: object) => void) {
    this.#local = local;
    this.#send = send;
    const get =
      (_: object, name: string) =>
      (...args: readonly unknown[]) =>
        this.#call(name, args);
    this.remote = new Proxy({}, { get }) as Remote;
  }

  receive(value: unknown): void {
    const message = value as Message;
    const { id } = message;
    if (message.kind === "call") {
      const result = (this.#local as Methods)[message.name]!(...message.args);
      void result.then((value) => this.#post({ kind: "result", id, value }));
      return;
    }
    this.#pending.get(id)?.(message.value);
    this.#pending.delete(id);
  }

  /** Closes the channel. Call it when the other process has exited, so that its successor gets none of its results. */
  close(): void {
    this.#isClosed = true;
  }

  #call(name: string, args: readonly unknown[]): Promise<unknown> {
    this.#lastId += 1;
    const id = this.#lastId;
    this.#post({ kind: "call", id, name, args });
    return new Promise((resolve) => this.#pending.set(id, resolve));
  }

  #post(message: Message): void {
    if (!this.#isClosed) this.#send(message);
  }
}
