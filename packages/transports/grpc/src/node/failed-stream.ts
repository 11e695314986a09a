// A stream that could not be opened.

import type { OutgoingStream, StreamEvents } from "@varve/runtime";

/** Returns a stream that fails with UNAVAILABLE on the next tick. */
export function failedStream(message: string, events: StreamEvents): OutgoingStream {
  process.nextTick(() => events.closed({ status: "UNAVAILABLE", message }));
  return { write: () => true, pause() {}, resume() {}, end() {}, cancel() {} };
}
