// The frames of a simulated connection, modelled on HTTP/2. `bytes` is a frame's size on the wire.

import type { StreamStatus } from "@varve/runtime";

/** A frame on a simulated HTTP/2 connection. `stream` is the stream's ID within its connection. */
export type Frame = { readonly bytes: number } & (
  | {
      readonly kind: "open";
      readonly stream: number;
      readonly method: string;
      readonly authorization: string | undefined;
    }
  /** A data frame with the next `length` bytes of `message`, which the receiver owns after the last part. */
  | {
      readonly kind: "data";
      readonly stream: number;
      readonly message: Uint8Array;
      readonly length: number;
      readonly part: "first" | "later";
      readonly isLast: boolean;
    }
  | { readonly kind: "end"; readonly stream: number }
  | { readonly kind: "status"; readonly stream: number; readonly status: StreamStatus }
  | { readonly kind: "cancel"; readonly stream: number }
  /** A window update: the receiver accepts `credit` more bytes. */
  | { readonly kind: "credit"; readonly stream: number; readonly credit: number }
  | { readonly kind: "ping" }
  | { readonly kind: "pong" }
  /** A GOAWAY frame: the listener accepts no new streams on this connection. */
  | { readonly kind: "go-away" }
  | { readonly kind: "close" }
);

/** The size of an HTTP/2 frame without content. Source: RFC 9113, 4.1. */
export const frameHeaderBytes = 9;
/** The gRPC length prefix, counted in a message's first frame. */
export const messageHeaderBytes = 5;
/** The largest frame payload. Source: RFC 9113, SETTINGS_MAX_FRAME_SIZE. */
export const dataBytesMax = 16_384;
