// What Varve reads from and sets on the native handle of a socket.

import type { Socket } from "node:net";
import { isNode } from "../engine.ts";
import { isDisabled } from "./switch.ts";

interface Handle {
  readonly fd?: number;
  readonly writeQueueSize?: number;
  useUserBuffer?(buffer: Uint8Array): void;
}

/** Returns a socket's private native handle. A closed socket has none. */
function handleOf(socket: Socket): Handle | null | undefined {
  return (socket as { _handle?: Handle | null })._handle;
}

/**
 * The file descriptor of a TCP socket. Never keep it across an await: once the socket has closed, its
 * number may belong to another.
 * @returns undefined if it is not known, as on Windows. The caller then writes through the socket.
 */
export function descriptorOf(socket: Socket): number | undefined {
  const descriptor = isDisabled("socket-descriptor") ? undefined : handleOf(socket)?.fd;
  return typeof descriptor === "number" && descriptor >= 0 ? descriptor : undefined;
}

/**
 * The bytes of started writes that the kernel has not taken yet. Unlike `writableLength`, this falls
 * during a write, and counts the writes of a node:http2 session.
 * @returns undefined if that is not known.
 */
export function writeQueueBytes(socket: Socket): number | undefined {
  const bytes = isDisabled("write-queue") ? undefined : handleOf(socket)?.writeQueueSize;
  return typeof bytes === "number" ? bytes : undefined;
}

/**
 * Makes a socket read into the caller's buffers, as Node's option `onread` does. Node takes that only in the
 * constructor of a plaintext client's socket, so this sets the private fields that the option would set.
 * @returns a function that starts such reads and sets the buffer of the next one; undefined if the caller must use
 * "data" events.
 */
export function directReads(
  socket: Socket,
  nextBuffer: () => Uint8Array,
  onRead: (length: number) => boolean,
): ((buffer: Uint8Array) => void) | undefined {
  // Deno has the same fields, but other native code behind them, with its own rules for a buffer's lifetime.
  if (!isNode() || isDisabled("direct-reads")) return undefined;
  const symbols = Object.getOwnPropertySymbols(socket);
  const [buffer, generator, callback] = ["kBuffer", "kBufferGen", "kBufferCb"].map((name) =>
    symbols.find(({ description }) => description === name),
  );
  if (handleOf(socket)?.useUserBuffer === undefined || !buffer || !generator || !callback) return undefined;
  return (next) => {
    Object.assign(socket, { [buffer]: next, [generator]: nextBuffer, [callback]: onRead });
    handleOf(socket)?.useUserBuffer?.(next);
  };
}
