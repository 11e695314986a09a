// Raft encoding: round trips, and rejection of malformed input at bounded cost.

import { ClusterError } from "@varve/model";
import {
  type Configuration,
  decodeContent,
  decodeMessage,
  type EntryContent,
  encodeContent,
  encodeMessage,
  type Message,
} from "@varve/raft";
import * as fc from "fast-check";
import { expect, test } from "vitest";

const number = fc.maxSafeNat();
const node = fc.integer({ min: 0, max: 2 ** 31 - 1 });
const bytes = fc.uint8Array({ maxLength: 300 });

const configuration: fc.Arbitrary<Configuration> = fc.uniqueArray(node, { maxLength: 8 }).map((nodes) => {
  const half = Math.ceil(nodes.length / 2);
  const members = { voters: nodes.slice(0, half), learners: nodes.slice(half) };
  // Only some nodes have an address.
  const addresses = new Map(nodes.filter((id) => id % 2 === 0).map((id) => [id, `höst-${id}:7071`]));
  return addresses.size === 0 ? members : { ...members, addresses };
});

const content: fc.Arbitrary<EntryContent> = fc.oneof(
  fc.constant({ kind: "empty" } as const),
  bytes.map((payload) => ({ kind: "payload", bytes: payload }) as const),
  configuration.map((members) => ({ kind: "configuration", configuration: members }) as const),
);

const append = fc
  .record({
    prevIndex: fc.nat(),
    prevTerm: fc.nat(),
    commitIndex: number,
    contents: fc.array(fc.tuple(fc.nat(3), content), { maxLength: 6 }),
  })
  .map(({ prevIndex, prevTerm, commitIndex, contents }) => {
    let term = prevTerm;
    const entries = contents.map(([more, what], at) => {
      term += more;
      return { index: prevIndex + 1 + at, term, content: what };
    });
    return { kind: "append", prevIndex, prevTerm, commitIndex, entries } as const;
  });

const body = fc.oneof(
  fc.record({ kind: fc.constant("pre-vote-request" as const), lastIndex: number, lastTerm: number }),
  fc.record({
    kind: fc.constant("vote-request" as const),
    lastIndex: number,
    lastTerm: number,
    isTransfer: fc.boolean(),
  }),
  fc.record({ kind: fc.constantFrom("pre-vote-response" as const, "vote-response" as const), granted: fc.boolean() }),
  append,
  fc.record({ kind: fc.constant("append-accepted" as const), matchIndex: number }),
  fc.record({ kind: fc.constant("append-rejected" as const), prevIndex: number, hintIndex: number, hintTerm: number }),
  fc.record({ kind: fc.constant("heartbeat" as const), commitIndex: number, round: number }),
  fc.record({ kind: fc.constant("heartbeat-response" as const), round: number }),
  fc.record({
    kind: fc.constant("snapshot" as const),
    snapshot: fc.record({ index: number, term: number, configuration, parts: fc.array(bytes, { maxLength: 4 }) }),
  }),
  fc.record({ kind: fc.constant("read-request" as const), context: number }),
  fc.record({ kind: fc.constant("read-response" as const), context: number, index: number }),
  fc.record({ kind: fc.constant("state-request" as const), context: number }),
  fc.record({
    kind: fc.constant("state-response" as const),
    context: number,
    lastIndex: number,
    lastTerm: number,
    isLeader: fc.boolean(),
    hasLost: fc.boolean(),
    configurations: fc.array(configuration, { maxLength: 2 }),
  }),
  fc.record({ kind: fc.constantFrom("timeout-now" as const, "term-is-over" as const) }),
);

const message: fc.Arbitrary<Message> = fc
  .tuple(fc.record({ from: node, to: node, term: number }), body)
  .map(([envelope, what]) => ({ ...envelope, ...what }) as Message);

/** @returns the decoded value or the error's code. Any other error fails the test. */
function tried<Value>(decode: () => Value): Value | string {
  try {
    return decode();
  } catch (error) {
    if (error instanceof ClusterError) return error.code;
    throw error;
  }
}

test("a message round-trips", async () => {
  await fc.assert(
    fc.property(message, (sent) => {
      expect(decodeMessage(encodeMessage(sent))).toEqual(sent);
    }),
  );
});

test("messages round-trip wherever the writer's buffer grows", () => {
  for (let length = 0; length < 600; length++) {
    const entries = [new Uint8Array(length), new Uint8Array(1), new Uint8Array(3)].map(
      (bytes, at) => ({ index: 1 + at, term: 1, content: { kind: "payload", bytes } }) as const,
    );
    const sent: Message = {
      kind: "append",
      from: 1,
      to: 2,
      term: 1,
      prevIndex: 0,
      prevTerm: 0,
      commitIndex: 0,
      entries,
    };
    expect(decodeMessage(encodeMessage(sent))).toEqual(sent);
  }
});

test("an entry's content round-trips", async () => {
  await fc.assert(
    fc.property(content, (stored) => {
      expect(decodeContent(encodeContent(stored))).toEqual(stored);
    }),
  );
});

test("rejects truncated messages and trailing bytes", async () => {
  await fc.assert(
    fc.property(message, (sent) => {
      const whole = encodeMessage(sent);
      for (let length = 0; length < whole.length; length++)
        expect(tried(() => decodeMessage(whole.slice(0, length)))).toBe("INVALID_REQUEST");
      expect(tried(() => decodeMessage(Uint8Array.of(...whole, 0)))).toBe("INVALID_REQUEST");
    }),
    { numRuns: 30 },
  );
});

test("rejects malformed bytes, whatever lengths they claim", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), fc.nat(15), (garbage, kind) => {
      const outcome = tried(() => decodeMessage(Uint8Array.of(2, kind, ...garbage)));
      if (typeof outcome === "string") expect(outcome).toBe("INVALID_REQUEST");
      // Anything that decodes is a valid message.
      else expect(decodeMessage(encodeMessage(outcome))).toEqual(outcome);
    }),
    { numRuns: 2_000 },
  );
});

test("a count of 2^32 - 1 entries, members or parts costs nothing", () => {
  const envelope = [0, 0, 0, 1, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 3];
  const zeros = (count: number) => new Array<number>(count).fill(0);
  const many = [255, 255, 255, 255];
  const appended = Uint8Array.of(2, 4, ...envelope, ...zeros(24), ...many);
  const members = Uint8Array.of(2, 9, ...envelope, ...zeros(16), ...many);
  const parts = Uint8Array.of(2, 9, ...envelope, ...zeros(16), ...zeros(8), ...many);
  for (const bytes of [appended, members, parts]) expect(tried(() => decodeMessage(bytes))).toBe("INVALID_REQUEST");
});

test("an unknown version is distinguished from corruption", () => {
  const later = encodeMessage({ kind: "timeout-now", from: 1, to: 2, term: 3 });
  later[0] = 3;
  expect(tried(() => decodeMessage(later))).toBe("UNSUPPORTED_VERSION");
});

test("a node that is in a configuration twice is rejected", () => {
  const twice: EntryContent = { kind: "configuration", configuration: { voters: [1, 2], learners: [2] } };
  expect(tried(() => decodeContent(encodeContent(twice)))).toBe("INVALID_REQUEST");
});

test("the wire layout is stable across versions", () => {
  const entry = { index: 6, term: 3, content: { kind: "payload", bytes: Uint8Array.of(0xab) } as const };
  const sent: Message = {
    kind: "append",
    from: 1,
    to: 2,
    term: 3,
    prevIndex: 5,
    prevTerm: 2,
    commitIndex: 4,
    entries: [entry],
  };
  expect(Buffer.from(encodeMessage(sent)).toString("hex")).toBe(
    [
      "02",
      "04",
      "00000001",
      "00000002",
      "0000000000000003",
      "0000000000000005",
      "0000000000000002",
      "0000000000000004",
      "00000001",
    ].join("") + ["0000000000000003", "00000002", "01", "ab"].join(""),
  );
});
