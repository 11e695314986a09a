// Contract tests for the object store port: atomic puts, ranges, paging and errors.

import { describe, expect, test } from "vitest";
import { bodyOf, type ObjectStore } from "../../src/object-store.ts";
import { listObjects } from "./list-objects.ts";
import { pattern, type Rig, sameBytes } from "./rig.ts";

async function keysOf(store: ObjectStore, prefix: string): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of listObjects(store, prefix)) keys.push(key);
  return keys.sort();
}

/** @param run gives its script an empty store. Pages of fewer than 10 objects test paging too. */
export function objectStoreContract(name: string, run: Rig<ObjectStore>): void {
  describe(`object store contract: ${name}`, () => {
    test("a streamed object is read by range, short only at its end", () =>
      run(async (store) => {
        const bytes = pattern(300_000);
        await store.put("a/b.log", { length: bytes.length, chunks: [bytes.subarray(0, 7), bytes.subarray(7)] });
        expect(sameBytes(await store.get("a/b.log", 0, 1_000_000), bytes)).toBe(true);
        expect(sameBytes(await store.get("a/b.log", 5, 70_000), bytes.subarray(5, 70_005))).toBe(true);
        expect(sameBytes(await store.get("a/b.log", 299_999, 10), bytes.subarray(299_999))).toBe(true);
        expect(await store.get("a/b.log", 300_000, 10)).toHaveLength(0);
      }));

    test("a put replaces the object, also with an empty one", () =>
      run(async (store) => {
        await store.put("a", bodyOf(pattern(10)));
        await store.put("a", bodyOf(new Uint8Array(0)));
        expect(await store.get("a", 0, 10)).toHaveLength(0);
      }));

    test("a missing object is named, and deleting it succeeds", () =>
      run(async (store) => {
        await store.put("a/b/c", bodyOf(pattern(1)));
        await store.delete("a/b/c");
        await store.delete("a/b/c");
        const error = { kind: "not-found", key: "a/b/c", message: expect.stringContaining("a/b/c") };
        await expect(store.get("a/b/c", 0, 1)).rejects.toMatchObject(error);
        expect(await keysOf(store, "")).toEqual([]);
      }));

    test("a listing has every object below its prefix once, across pages", () =>
      run(async (store) => {
        const keys = Array.from({ length: 12 }, (_, at) => `a/${at % 3}${"-x".repeat(at % 2)}/${at}.log`).sort();
        for (const key of [...keys, "ab/c", "b"]) await store.put(key, bodyOf(pattern(3)));
        expect(await keysOf(store, "a/")).toEqual(keys);
        expect(await keysOf(store, "")).toEqual([...keys, "ab/c", "b"]);
        expect(await keysOf(store, "c/")).toEqual([]);
        expect([...(await store.listDirectories("a/"))].sort()).toEqual(["0", "0-x", "1", "1-x", "2", "2-x"]);
        expect([...(await store.listDirectories(""))].sort()).toEqual(["a", "ab"]);
        const { objects } = await store.list("ab/");
        expect(objects).toMatchObject([{ key: "ab/c", size: 3 }]);
        expect(objects[0]?.modifiedMs).toBeGreaterThan(1_700_000_000_000);
      }));

    test("a body that fails or has the wrong length leaves the old object", () =>
      run(async (store) => {
        await store.put("a", bodyOf(pattern(10)));
        function* failing(): Generator<Uint8Array> {
          yield pattern(5);
          throw new Error("bad sector");
        }
        await expect(store.put("a", { length: 9, chunks: failing() })).rejects.toThrow("bad sector");
        await expect(store.put("a", { length: 9, chunks: [pattern(8)] })).rejects.toThrow(RangeError);
        await expect(store.put("a", { length: 9, chunks: [pattern(9), pattern(1)] })).rejects.toThrow(RangeError);
        expect(sameBytes(await store.get("a", 0, 20), pattern(10))).toBe(true);
        expect(await keysOf(store, "")).toEqual(["a"]);
      }));

    test("keys that could leave the prefix are rejected", () =>
      run(async (store) => {
        for (const key of ["", "../a", "a/../../b", "/a", "a//b", "a\\b", ".hidden", "a?b", "%2e%2e/a"]) {
          await expect(store.put(key, bodyOf(pattern(1)))).rejects.toThrow(RangeError);
          await expect(store.get(key, 0, 1)).rejects.toThrow(RangeError);
          await expect(store.delete(key)).rejects.toThrow(RangeError);
          await expect(store.list(`${key}/`)).rejects.toThrow(RangeError);
        }
      }));

    test("an aborted call throws the signal's reason", () =>
      run(async (store) => {
        const reason = new Error("shutdown");
        const signal = AbortSignal.abort(reason);
        await expect(store.put("a", bodyOf(pattern(1)), signal)).rejects.toBe(reason);
        await expect(store.get("a", 0, 1, signal)).rejects.toBe(reason);
        await expect(store.list("", undefined, signal)).rejects.toBe(reason);
        await expect(store.delete("a", signal)).rejects.toBe(reason);
      }));
  });
}
