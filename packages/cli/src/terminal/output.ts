// Buffered standard output, with backpressure and handling of closed pipes.

import { Buffer } from "node:buffer";
import { fstatSync, writeSync } from "node:fs";
import { printable } from "./table.ts";

const bufferBytes = 262_144;

export class Output {
  readonly #stream: NodeJS.WriteStream;
  readonly #onError: (error: Error) => void;
  /** The file descriptor if output goes to a regular file; undefined for a terminal or pipe. */
  readonly #file: number | undefined;
  #buffer: Buffer = Buffer.allocUnsafe(bufferBytes);
  #used = 0;
  #mustWait = false;
  #waiter: (() => void) | undefined;

  /**
   * Creates a buffered writer for standard output.
   * @param onPipeClosed called on EPIPE; later writes are dropped.
   * @param onError called on any other write error, such as a full disk.
   */
  constructor(stream: NodeJS.WriteStream, onPipeClosed: () => void, onError: (error: Error) => void) {
    this.#stream = stream;
    this.#onError = onError;
    const { fd } = stream as { readonly fd?: number };
    this.#file = fd !== undefined && fstatSync(fd).isFile() ? fd : undefined;
    stream.on("error", (error: NodeJS.ErrnoException) => {
      if (error.code === "EPIPE") onPipeClosed();
      else onError(error);
    });
    for (const event of ["drain", "close"]) {
      stream.on(event, () => {
        this.#mustWait = false;
        this.#waiter?.();
        this.#waiter = undefined;
      });
    }
  }

  get isTerminal(): boolean {
    return this.#stream.isTTY === true;
  }

  /**
   * Copies bytes into the output buffer; the caller must check `isFull` regularly. Control characters are escaped
   * on a terminal.
   */
  write(data: Uint8Array): void {
    const bytes = this.isTerminal ? escapeForTerminal(data) : data;
    if (this.#used + bytes.length > bufferBytes) this.#flush();
    if (bytes.length > bufferBytes) {
      this.#send(Buffer.from(bytes));
      return;
    }
    this.#buffer.set(bytes, this.#used);
    this.#used += bytes.length;
  }

  /** Writes a line of text. */
  print(line: string): void {
    this.write(Buffer.from(`${line}\n`));
  }

  /** Writes a value as one line of JSON. */
  json(value: unknown): void {
    this.print(JSON.stringify(value));
  }

  /** Whether the output stream's buffer is full, so that `ready` must be awaited before more is written. */
  get isFull(): boolean {
    return this.#mustWait;
  }

  /** Resolves when the stream has drained. Supports one caller at a time. */
  async ready(): Promise<void> {
    if (!this.#mustWait || !this.#stream.writable) return;
    await new Promise<void>((resolve) => {
      this.#waiter = resolve;
    });
  }

  /** Resolves when the operating system has accepted all buffered output. */
  async flush(): Promise<void> {
    this.#flush();
    if (!this.#stream.writable) return;
    await new Promise<void>((resolve) => this.#stream.write("", () => resolve()));
  }

  #flush(): void {
    if (this.#used === 0) return;
    const pending = this.#buffer.subarray(0, this.#used);
    this.#buffer = Buffer.allocUnsafe(bufferBytes);
    this.#used = 0;
    this.#send(pending);
  }

  #send(bytes: Buffer): void {
    if (this.#file !== undefined) this.#writeToFile(this.#file, bytes);
    else if (this.#stream.writable && !this.#stream.write(bytes)) this.#mustWait = true;
  }

  /** Writes to a regular file directly, since Node's stream ignores the short writes of a nearly full disk. */
  #writeToFile(file: number, bytes: Buffer): void {
    try {
      for (let done = 0; done < bytes.length;) done += writeSync(file, bytes, done);
    } catch (error) {
      this.#onError(error as Error);
    }
  }
}

/**
 * Escapes control characters other than tabs and line ends. Invalid UTF-8, which includes 8-bit control codes,
 * becomes U+FFFD.
 */
function escapeForTerminal(bytes: Uint8Array): Buffer {
  const text = Buffer.from(bytes).toString();
  return Buffer.from(text.replaceAll(/[^\t\r\n]+|\r(?!\n)/g, printable));
}
