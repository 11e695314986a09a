// Checks the custom replication codecs against protobufjs and against invalid input.

import type { FollowerEntry, FollowerMessage, LeaderEntry, LeaderMessage, ReplicationSubject } from "@varve/api";
import {
  ClusterError,
  type ErrorCode,
  errorTable,
  type Offset,
  TopicIds,
  topicConfigTable,
  uuidFromText,
} from "@varve/model";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  peerMessageBytesMax,
  replicationEntriesMax,
  replicationErrorCharactersMax,
  replicationMessageBytesMax,
} from "../src/limits.ts";
import { decodeFollowerMessage, encodeFollowerMessage, splitFollowerMessage } from "../src/peers/follower-codec.ts";
import { decodeLeaderMessage, encodeLeaderEntries, splitLeaderMessage } from "../src/peers/leader-codec.ts";
import { encodeCloseError } from "../src/peers/stream-kinds.ts";
import {
  batchBytes,
  corrupted,
  encodeTheirs,
  messageType,
  offsets,
  plain,
  rearranged,
  sent,
  textOf,
  theirs,
  topicIds,
} from "./contract.ts";

const ids = new TopicIds();
const marks = offsets as fc.Arbitrary<Offset>;
const counts = fc.oneof(fc.nat(9), fc.nat(2 ** 31 - 1));
const epochs = fc.option(counts, { nil: undefined });

const subjects = {
  id: fc.record({ topicId: topicIds.map(textOf), partition: counts }),
  leaderEpoch: counts,
  generation: fc.integer({ min: 1, max: 0xffff_ffff }),
};

const followerEntries = fc.oneof(
  fc.record({
    ...subjects,
    kind: fc.constant("position" as const),
    lastEpoch: epochs,
    logEnd: marks,
    durableEnd: marks,
  }),
  fc.record({ ...subjects, kind: fc.constant("progress" as const), logEnd: marks, durableEnd: marks }),
  fc.record({ ...subjects, kind: fc.constant("leave" as const) }),
) satisfies fc.Arbitrary<FollowerEntry>;
const followerMessages: fc.Arbitrary<FollowerMessage> = fc.record({
  entries: fc.array(followerEntries, { maxLength: 4 }),
  creditBytes: offsets,
});

const refusals = fc.record({
  code: fc.constantFrom(...(Object.keys(errorTable) as ErrorCode[])),
  message: fc.string({ unit: "grapheme", maxLength: 50 }),
});
const leaderEntries = fc.oneof(
  fc
    .tuple(fc.record({ ...subjects, highWatermark: marks, logStart: marks }), fc.array(batchBytes, { maxLength: 3 }))
    .map(([entry, parts]) => {
      const chunks = parts.filter((part) => part.length > 0).map(plain);
      return {
        ...entry,
        kind: "batches" as const,
        chunks,
        byteLength: chunks.reduce((sum, chunk) => sum + chunk.length, 0),
      };
    }),
  fc.record({ ...subjects, kind: fc.constant("diverging" as const), epoch: epochs, endOffset: marks }),
  fc.record({ ...subjects, kind: fc.constant("out-of-range" as const), logStart: marks }),
  fc.record({ ...subjects, kind: fc.constant("refused" as const), failure: refusals }),
) satisfies fc.Arbitrary<LeaderEntry>;
const leaderMessages: fc.Arbitrary<LeaderMessage> = fc.record({ entries: fc.array(leaderEntries, { maxLength: 4 }) });

/** The message as the contract has it: what protobufjs encodes. */
function subjectMessage({ id, leaderEpoch, generation }: ReplicationSubject): object {
  return { topicId: uuidFromText(id.topicId), partition: id.partition, leaderEpoch, generation };
}

function followerMessage({ entries, creditBytes }: FollowerMessage): object {
  return {
    creditBytes,
    entries: entries.map((entry) => {
      if (entry.kind === "leave") return { ...subjectMessage(entry), leave: {} };
      const { logEnd, durableEnd } = entry;
      if (entry.kind === "progress") return { ...subjectMessage(entry), progress: { logEnd, durableEnd } };
      return {
        ...subjectMessage(entry),
        position: { logEnd, durableEnd, ...(entry.lastEpoch === undefined ? {} : { lastEpoch: entry.lastEpoch }) },
      };
    }),
  };
}

function leaderEntryMessage(entry: LeaderEntry): object {
  switch (entry.kind) {
    case "batches": {
      const { highWatermark, logStart: logStartOffset, chunks } = entry;
      return { ...subjectMessage(entry), batches: { highWatermark, logStartOffset, batches: Buffer.concat(chunks) } };
    }
    case "diverging": {
      const { epoch, endOffset } = entry;
      return { ...subjectMessage(entry), diverging: { endOffset, ...(epoch === undefined ? {} : { epoch }) } };
    }
    case "out-of-range":
      return { ...subjectMessage(entry), outOfRange: { logStartOffset: entry.logStart } };
    case "refused":
      return {
        ...subjectMessage(entry),
        refused: { code: errorTable[entry.failure.code].code, message: entry.failure.message },
      };
  }
}

function leaderMessage({ entries }: LeaderMessage): object {
  return { entries: entries.map(leaderEntryMessage) };
}

/** Batches in one piece, as they come off the wire. */
function joined({ entries }: LeaderMessage): LeaderMessage {
  return {
    entries: entries.map((entry) =>
      entry.kind === "batches" && entry.chunks.length > 1
        ? { ...entry, chunks: [plain(Buffer.concat(entry.chunks))] }
        : entry,
    ),
  };
}

/** What both ends make of a message type, for tests that hold for both. */
interface Side {
  readonly name: "FollowerMessage" | "LeaderMessage";
  readonly messages: fc.Arbitrary<object>;
  encode(message: object): Uint8Array;
  /** The bytes as protobufjs writes them. */
  encodeTheirs(message: object): Uint8Array;
  decode(bytes: Uint8Array): object;
  /** The message as it comes out. */
  expected(message: object): object;
}

const sides: readonly Side[] = [
  {
    name: "FollowerMessage",
    messages: followerMessages,
    encode: (message) => lengthChecked(encodeFollowerMessage(message as FollowerMessage, ids)),
    encodeTheirs: (message) => plain(encodeTheirs("FollowerMessage", followerMessage(message as FollowerMessage))),
    decode: (bytes) => decodeFollowerMessage(bytes, ids),
    expected: (message) => message,
  },
  {
    name: "LeaderMessage",
    messages: leaderMessages,
    encode: (message) => lengthChecked(encodeLeaderEntries((message as LeaderMessage).entries, ids)),
    encodeTheirs: (message) => plain(encodeTheirs("LeaderMessage", leaderMessage(message as LeaderMessage))),
    decode: (bytes) => decodeLeaderMessage(bytes, ids),
    expected: (message) => joined(message as LeaderMessage),
  },
];

function lengthChecked({ message, byteLength }: ReturnType<typeof encodeLeaderEntries>): Uint8Array {
  const bytes = sent(message);
  expect(bytes.length).toBe(byteLength);
  return bytes;
}

test.for(sides)(
  "$name: protobufjs reads the same from our bytes as from its own",
  async ({ name, messages, encode, encodeTheirs }) => {
    await fc.assert(
      fc.property(messages, (message) => {
        expect(theirs(name, encode(message))).toEqual(theirs(name, encodeTheirs(message)));
      }),
    );
  },
);

test.for(sides)(
  "$name: what we encode we decode to the same values",
  async ({ messages, encode, decode, expected }) => {
    await fc.assert(
      fc.property(messages, (message) => {
        expect(decode(encode(message))).toEqual(expected(message));
      }),
    );
  },
);

test.for(sides)(
  "$name: another implementation's bytes are decoded to the same values: any order, unknown fields, repeated singular ones",
  async ({ name, messages, encodeTheirs, decode, expected }) => {
    await fc.assert(
      fc.property(messages, fc.iterator(fc.nat(), { minLength: Infinity }), (message, stream) => {
        const bytes = rearranged(messageType(name), encodeTheirs(message), (below) => stream.next().value! % below);
        expect(decode(plain(bytes))).toEqual(expected(message));
      }),
    );
  },
);

test.for(sides)(
  "$name: a truncated message is rejected, unless it ends between two entries",
  async ({ messages, encode, decode, expected }) => {
    await fc.assert(
      fc.property(messages, (message) => {
        const whole = encode(message);
        const { entries } = expected(message) as { readonly entries: readonly object[] };
        let most = 0;
        for (let length = 0; length < Math.min(whole.length, 2_000); length += 1) {
          let decoded: { readonly entries: readonly object[] };
          try {
            decoded = decode(whole.subarray(0, length)) as typeof decoded;
          } catch (error) {
            expect(error).toMatchObject({ code: "INVALID_REQUEST" });
            continue;
          }
          expect(decoded.entries).toEqual(entries.slice(0, decoded.entries.length));
          most += 1;
        }
        // One for each border between fields of the message, the one before the first included.
        expect(most).toBeLessThanOrEqual(entries.length + 1);
      }),
      { numRuns: 30 },
    );
  },
);

test.for(sides)(
  "$name: corrupt bytes are decoded or rejected with INVALID_REQUEST",
  async ({ messages, encode, decode }) => {
    await fc.assert(
      fc.property(corrupted(messages.map(encode)), (bytes) => {
        try {
          decode(bytes);
        } catch (error) {
          expect(error).toBeInstanceOf(ClusterError);
          expect((error as ClusterError).code).toBe("INVALID_REQUEST");
        }
      }),
      { numRuns: 500 },
    );
  },
);

const topicId = new Uint8Array(16).fill(3);
const sound = { topicId, partition: 1, leaderEpoch: 4, generation: 2 };

test.each([
  ["a topic id of 15 bytes", { ...sound, topicId: new Uint8Array(15) }, /16 bytes/],
  ["no topic id", { ...sound, topicId: new Uint8Array(0) }, /16 bytes/],
  ["a negative partition", { ...sound, partition: -1 }, /partition -1/],
  ["a negative leader epoch", { ...sound, leaderEpoch: -1 }, /leader epoch -1/],
  ["generation 0", { ...sound, generation: 0 }, /begin at 1/],
])("an entry with %s is rejected, by both sides", (_, subject, what) => {
  const progress = encodeTheirs("FollowerMessage", { entries: [{ ...subject, progress: {} }] });
  expect(() => decodeFollowerMessage(progress, ids)).toThrow(what);
  const batches = encodeTheirs("LeaderMessage", { entries: [{ ...subject, batches: {} }] });
  expect(() => decodeLeaderMessage(batches, ids)).toThrow(what);
});

test.each(["logEnd", "durableEnd"])("a follower's %s outside [0, 2^53) is rejected", (field) => {
  for (const value of [-1, 2 ** 53]) {
    for (const kind of ["position", "progress"]) {
      const bytes = encodeTheirs("FollowerMessage", { entries: [{ ...sound, [kind]: { [field]: value } }] });
      expect(() => decodeFollowerMessage(bytes, ids)).toThrow(/is not in \[0, 2\^53\)/);
    }
  }
});

test.each([
  ["batches", "highWatermark"],
  ["batches", "logStartOffset"],
  ["diverging", "endOffset"],
  ["outOfRange", "logStartOffset"],
])("a leader's %s with a %s outside [0, 2^53) is rejected", (kind, field) => {
  for (const value of [-1, 2 ** 53]) {
    const bytes = encodeTheirs("LeaderMessage", { entries: [{ ...sound, [kind]: { [field]: value } }] });
    expect(() => decodeLeaderMessage(bytes, ids)).toThrow(/is not in \[0, 2\^53\)/);
  }
});

test("an entry of a kind that a later version may have is rejected, not guessed at", () => {
  expect(() => decodeFollowerMessage(encodeTheirs("FollowerMessage", { entries: [sound] }), ids)).toThrow(
    /unknown kind/,
  );
  expect(() => decodeLeaderMessage(encodeTheirs("LeaderMessage", { entries: [sound] }), ids)).toThrow(/unknown kind/);
});

test("credit beyond 2^53 is clamped", () => {
  const bytes = encodeTheirs("FollowerMessage", { creditBytes: 2 ** 60 });
  expect(decodeFollowerMessage(bytes, ids)).toEqual({ entries: [], creditBytes: Number.MAX_SAFE_INTEGER });
});

test("a follower's close reason decodes to an error", () => {
  const error = decodeFollowerMessage(
    encodeCloseError({ code: "KAFKA_STORAGE_ERROR", message: "the disk is full" }),
    ids,
  );
  expect(error).toBeInstanceOf(ClusterError);
  expect(error).toMatchObject({ code: "KAFKA_STORAGE_ERROR", message: "the disk is full" });
});

const subject = { id: { topicId: textOf(topicId), partition: 1 }, leaderEpoch: 4, generation: 2 };
const zero = 0 as Offset;

function batches(byteLength: number): LeaderEntry {
  return {
    ...subject,
    kind: "batches",
    highWatermark: zero,
    logStart: zero,
    chunks: [new Uint8Array(byteLength)],
    byteLength,
  };
}

test("decoders reject more than 1,000 entries, and encoders split them in order", () => {
  const entries = Array.from({ length: 2_001 }, (_, at) => ({
    ...subject,
    kind: "progress" as const,
    logEnd: at as Offset,
    durableEnd: zero,
  }));
  const encoded = (count: number) =>
    sent(encodeFollowerMessage({ entries: entries.slice(0, count), creditBytes: 0 }, ids).message);
  expect(decodeFollowerMessage(encoded(replicationEntriesMax), ids)).toMatchObject({ creditBytes: 0 });
  expect(() => decodeFollowerMessage(encoded(replicationEntriesMax + 1), ids)).toThrow(/more than 1000 entries/);
  const parts = splitFollowerMessage({ entries, creditBytes: 7 });
  expect(parts.map((part) => [part.entries.length, part.creditBytes])).toEqual([
    [1_000, 7],
    [1_000, 0],
    [1, 0],
  ]);
  expect(parts.flatMap((part) => part.entries)).toEqual(entries);

  const watermarks = Array.from({ length: 1_001 }, () => batches(0));
  expect(() => decodeLeaderMessage(sent(encodeLeaderEntries(watermarks, ids).message), ids)).toThrow(
    /more than 1000 entries/,
  );
  expect(splitLeaderMessage({ entries: watermarks }).map((part) => part.length)).toEqual([1_000, 1]);
});

test("batches of more than 8 MiB go out as several messages; one entry holds the largest batch that a topic may allow, and no more", () => {
  expect(replicationMessageBytesMax).toBe(topicConfigTable["max.message.bytes"].max);
  const entries = [
    batches(9_000_000),
    batches(3_000_000),
    batches(1_000_000),
    batches(replicationMessageBytesMax),
    batches(0),
    batches(1),
  ];
  expect(splitLeaderMessage({ entries }).map((part) => part.map((entry) => entries.indexOf(entry)))).toEqual([
    [0, 1],
    [2],
    [3, 4],
    [5],
  ]);
  expect(() => splitLeaderMessage({ entries: [batches(replicationMessageBytesMax + 1)] })).toThrow(
    /the limit is 12582912/,
  );
});

test("the longest message that can be sent is below the network's limit", () => {
  const largest = {
    ...subject,
    id: { ...subject.id, partition: 2 ** 31 - 1 },
    leaderEpoch: 2 ** 31 - 1,
    generation: 2 ** 32 - 1,
  };
  const failure = { code: "UNKNOWN_SERVER_ERROR", message: "主".repeat(2 * replicationErrorCharactersMax) } as const;
  const refusals = Array.from({ length: replicationEntriesMax - 1 }, () => ({
    ...largest,
    kind: "refused" as const,
    failure,
  }));
  const parts = splitLeaderMessage({ entries: [batches(replicationMessageBytesMax), ...refusals] });
  expect(parts.length).toBe(1);
  expect(encodeLeaderEntries(parts[0]!, ids).byteLength).toBeLessThan(peerMessageBytesMax);
});

test("neither side copies batches", () => {
  const chunk = new Uint8Array(100_000).fill(7);
  const { message } = encodeLeaderEntries(
    [{ ...subject, kind: "batches", highWatermark: zero, logStart: zero, chunks: [chunk], byteLength: 100_000 }],
    ids,
  );
  expect(message).toContain(chunk);
  const bytes = sent(message);
  const [entry] = decodeLeaderMessage(bytes, ids).entries;
  expect(entry?.kind === "batches" && entry.chunks[0]?.buffer === bytes.buffer).toBe(true);
});
