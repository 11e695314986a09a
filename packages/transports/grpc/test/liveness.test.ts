import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { watchLiveness } from "../src/node/liveness.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Watches a connection for three timeouts of 20 checks each, and returns what happens at which check. */
function eventsOf({ reads, writes, acksPings = false }) {
  const socket = { bytesRead: 0, bytesWritten: 0, destroyed: false };
  const events = [];
  let check = 0;
  watchLiveness(
    {
      socket: () => (socket.destroyed ? undefined : socket),
      isPinged: () => true,
      ping() {
        events.push(`ping ${check}`);
        socket.bytesWritten += 17;
        if (acksPings) socket.bytesRead += 17;
      },
      drop() {
        events.push(`drop ${check}`);
        socket.destroyed = true;
      },
    },
    1_000,
  );
  while (check < 60) {
    if (reads) socket.bytesRead += 1;
    if (writes) socket.bytesWritten += 1;
    check += 1;
    vi.advanceTimersToNextTimer();
  }
  return events;
}

test("a connection with traffic in both directions is not pinged", () => {
  expect(eventsOf({ reads: true, writes: true })).toEqual([]);
});

test("a peer that uploads and is sent nothing gets a ping twice per timeout", () => {
  const pings = [10, 20, 30, 40, 50, 60].map((check) => `ping ${check}`);
  expect(eventsOf({ reads: true, writes: false })).toEqual(pings);
});

test.each([true, false])("a silent peer is pinged, and then dropped (writes: %s)", (writes) => {
  expect(eventsOf({ reads: false, writes })).toEqual(["ping 10", "drop 20"]);
});

test.each([true, false])("a peer that only acks pings stays connected (writes: %s)", (writes) => {
  const events = eventsOf({ reads: false, writes, acksPings: true });
  expect(events.length).toBeGreaterThanOrEqual(5);
  expect(events.filter((event) => event.startsWith("drop"))).toEqual([]);
});
