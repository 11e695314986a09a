// Decisions about access keys.

import type { UserChange } from "@varve/api";
import { decodeRecords, encodeRecords, type MetadataImage, replayAll } from "@varve/metadata";
import { accessKeysPerUserMax } from "@varve/model";
import { expect, test } from "vitest";
import { alterUsers } from "../src/decide/alter-users.ts";
import { clusterOf, uuidOf } from "./images.ts";

const bytes = new Uint8Array(32).fill(7);
const set = [
  { mechanism: "SCRAM-SHA-256", salt: bytes, iterations: 4_096, storedKey: bytes, serverKey: bytes },
] as const;
const keyOf = (letter: string) => ({ id: `VK${letter.repeat(18)}`, secretHash: bytes });

/** @returns the image after the change has passed through the codec, or the change's error code. */
function change(image: MetadataImage, name: string, fields: Partial<UserChange>): MetadataImage | string {
  const one = { name, set: [], remove: [], requires: undefined, ...fields };
  const { records, response } = alterUsers(image, [one], [uuidOf(name.length)], 1_000);
  const [outcome] = response;
  return outcome?.kind === "failed" ? outcome.failure.code : replayAll(image, decodeRecords(encodeRecords(records)));
}

function withUsers(): MetadataImage {
  const empty = clusterOf(1);
  return ["alice", "bob"].reduce((image, name) => change(image, name, { set }) as MetadataImage, empty);
}

test("a key outlasts a password change, and goes with its removal or with its user", () => {
  const withKey = change(withUsers(), "alice", { addAccessKey: keyOf("A") }) as MetadataImage;
  const keysOf = (image: MetadataImage | string) => (image as MetadataImage).users.get("alice")!.accessKeys;
  expect(keysOf(change(withKey, "alice", { set }))).toEqual([{ ...keyOf("A"), createdAtMs: 1_000 }]);
  expect(keysOf(change(withKey, "alice", { removeAccessKey: keyOf("A").id }))).toBeUndefined();
  const removed = change(withKey, "alice", { remove: "all" }) as MetadataImage;
  expect(keysOf(change(removed, "alice", { set }))).toBeUndefined();
});

test("a key needs a user, a new valid id and a place below the limit", () => {
  let image = withUsers();
  for (const letter of "ABCDEFGHIJKLMNOP".slice(0, accessKeysPerUserMax))
    image = change(image, "alice", { addAccessKey: keyOf(letter) }) as MetadataImage;
  expect([
    change(image, "carol", { addAccessKey: keyOf("Z") }),
    change(image, "bob", { removeAccessKey: keyOf("A").id }),
    change(image, "bob", { addAccessKey: keyOf("A") }),
    change(image, "bob", { addAccessKey: keyOf("z") }),
    change(image, "bob", { addAccessKey: { ...keyOf("Z"), secretHash: bytes.subarray(1) } }),
    change(image, "alice", { addAccessKey: keyOf("Z") }),
  ]).toEqual([
    "RESOURCE_NOT_FOUND",
    "RESOURCE_NOT_FOUND",
    "DUPLICATE_RESOURCE",
    "UNACCEPTABLE_CREDENTIAL",
    "UNACCEPTABLE_CREDENTIAL",
    "POLICY_VIOLATION",
  ]);
});
