// Assignors and stored records, compared with what Kafka's classes produce.

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { decodeAssignment, decodeSubscription } from "../../src/groups/consumer-protocol.ts";
import { assignors } from "../../src/groups/decide/rebalance.ts";
import { decode, layouts } from "../../src/groups/records/codec.ts";
import { schema } from "../../src/shard/index.ts";

const lines = (name) =>
  readFileSync(new URL(`fixtures/${name}`, import.meta.url), "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
const parse = (name) => ({ topicId: name.replace(/-\d+$/, ""), partition: Number(name.split("-").at(-1)) });
const casesOf = (assignor) => lines("assignors.jsonl").filter((line) => line.assignor === assignor);

function assign({ assignor, topics, members }) {
  const targets = assignors[assignor](
    members.map((m) => ({
      memberId: m.memberId,
      instanceId: m.groupInstanceId ?? undefined,
      topics: new Set(m.topics),
      previous: m.current.map(parse),
    })),
    new Map(Object.entries(topics).map(([name, { partitions }]) => [name, partitions])),
  );
  return members.map(({ memberId }) =>
    targets
      .get(memberId)
      .map((id) => `${id.topicId}-${id.partition}`)
      .sort(),
  );
}
const kafkas = ({ members, assignment }) => members.map(({ memberId }) => (assignment[memberId] ?? []).toSorted());

test.each(casesOf("range"))("range equals Kafka's: case $case, round $round", (line) => {
  expect(assign(line)).toEqual(kafkas(line));
});

test.each(casesOf("uniform"))("uniform is as balanced and sticky as Kafka's: case $case, round $round", (line) => {
  const [ours, theirs] = [assign(line), kafkas(line)];
  const imbalance = (targets) => targets.reduce((sum, target) => sum + target.length ** 2, 0);
  const moved = (targets) =>
    line.members.flatMap(({ current }, at) => current.filter((name) => !targets[at].includes(name))).length;
  expect(ours.flat().sort()).toEqual(theirs.flat().sort());
  for (const [at, { topics }] of line.members.entries())
    for (const name of ours[at]) expect(topics).toContain(parse(name).topicId);
  expect(imbalance(ours)).toBeLessThanOrEqual(imbalance(theirs));
  if (imbalance(ours) === imbalance(theirs)) expect(moved(ours)).toBeLessThanOrEqual(moved(theirs));
});

/** Tagged fields that Varve skips. */
const skipped = ["_unknownTaggedFields", "metadataHash", "classicMemberMetadata"];
const plain = (field) =>
  field instanceof Uint8Array
    ? Buffer.from(field).toString("base64")
    : typeof field === "bigint"
      ? String(field)
      : field;
const comparable = (value) => JSON.stringify(value, (key, field) => (skipped.includes(key) ? undefined : plain(field)));

test.each(lines("consumer-offsets.jsonl"))(
  "$record $part ($kind) has Kafka's layout",
  ({ id, part, version, hex, json }) => {
    const codec = layouts.find(({ type }) => type === id)[part];
    const decoded = schema.decode(codec, Buffer.from(hex, "hex"));
    if (part === "key") expect(Object.values(decoded)).toEqual(Object.values(json));
    else expect(comparable(decoded)).toBe(comparable(json));
    if (comparable(json) === JSON.stringify(json)) {
      expect(Buffer.from(schema.encode(part === "key" ? id : version, codec, decoded)).toString("hex")).toBe(hex);
    }
    expect(() => schema.decode(codec, Buffer.from(hex.slice(0, -2), "hex"))).toThrow("a stored record");
  },
);

test.each(lines("consumer-protocol.jsonl"))("$record v$version is decoded", ({ hex, json }) => {
  const bytes = Buffer.from(hex, "hex");
  if (json.topics) expect(decodeSubscription("consumer", bytes)).toEqual(json.topics);
  else
    expect(decodeAssignment("consumer", bytes).map(Object.values)).toEqual(json.assignedPartitions.map(Object.values));
});

test("an unknown record type fails the load instead of being skipped", () => {
  expect(() => decode({ key: Uint8Array.of(0, 99, 0, 0), value: null })).toThrow("type 99");
});
