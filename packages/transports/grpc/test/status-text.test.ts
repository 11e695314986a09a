// The text of a failed call: its size on the wire, and the wording of connection failures.

import { expect, test } from "vitest";
import { describeGrpcFailure } from "../src/node/grpc-js/failure-text.ts";
import { statusMessageCharactersMax } from "../src/node/settings.ts";
import { toTrailers } from "../src/node/trailers.ts";

test.each(["a", "%", "ü", "語", "😀"])(
  "a long message of %s is truncated after encoding, between two characters",
  (character) => {
    for (let padding = 0; padding < 12; padding++) {
      const message = "x".repeat(padding) + character.repeat(5_000);
      const text = String(toTrailers({ status: "INVALID_ARGUMENT", message })["grpc-message"]);
      expect(text.length).toBeLessThanOrEqual(statusMessageCharactersMax);
      expect(text.length).toBeGreaterThan(statusMessageCharactersMax - 12);
      expect(message.startsWith(decodeURIComponent(text))).toBe(true);
    }
  },
);

test.each([
  [
    "No connection established. Last error: Error: connect ECONNREFUSED 127.0.0.1:1 (2026-01-02T03:04:05.678Z). Resolution note: ",
    "the connection failed: connect ECONNREFUSED 127.0.0.1:1",
  ],
  [
    "Name resolution failed for target dns:broker.test:7070",
    "the connection failed: cannot resolve the host name broker.test",
  ],
  ["the server is shutting down", "the server is shutting down"],
])("%s", (details, expected) => {
  expect(describeGrpcFailure(details).message).toBe(expected);
});
