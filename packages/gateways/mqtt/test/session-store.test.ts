// The admission of CONNECTs, the batching of session writes, and each user's share of the table.

import type { CatalogApi, CatalogChange, CatalogEntry, CatalogWriteResult } from "@varve/api";
import type { GatewayPorts } from "@varve/gateway";
import { ClusterError } from "@varve/model";
import { type Clock, turn } from "@varve/runtime";
import { expect, test } from "vitest";
import { Admission } from "../src/admission.ts";
import { admittedMax, admittedMsMax } from "../src/limits.ts";
import { SessionMirror } from "../src/store/session-mirror.ts";
import { SessionWriter } from "../src/store/session-writer.ts";
import { sessionKey } from "../src/store/stored-session.ts";

const sessionBytesMax = 200_000_000;

const clock: Clock = {
  wallMs: () => 0,
  monotonicMs: () => 0,
  defer: (callback) => void setImmediate(callback),
  setTimer(_delayMs, callback) {
    const immediate = setImmediate(callback);
    return { cancel: () => clearImmediate(immediate) };
  },
};
const value = new Uint8Array(1);

async function mirrorOf(entries: readonly CatalogEntry[]): Promise<SessionMirror> {
  const mirror = new SessionMirror(sessionBytesMax);
  const synced = new AbortController();
  const watch: CatalogApi["watch"] = async function* () {
    const updates = entries.map((entry) => ({
      key: entry.key,
      version: entry.version,
      entry,
      cause: "write" as const,
    }));
    yield { kind: "updates", updates };
    synced.abort(new ClusterError("BROKER_NOT_AVAILABLE", "the test has its entries"));
  };
  await mirror.follow({ watch } as CatalogApi, { clock } as GatewayPorts, () => {}, synced.signal);
  return mirror;
}

test("a user who has filled the table leaves the reserve to others, and can still resume its sessions", async () => {
  const large = new Uint8Array(1_000_000);
  const count = sessionBytesMax / large.length;
  const mirror = await mirrorOf(
    Array.from({ length: count }, (_, at) => ({ key: sessionKey("ann", `device-${at}`), value: large, version: 1 })),
  );
  expect(mirror.checkGrowth("ann", 1_000)).toMatchObject({ code: "POLICY_VIOLATION" });
  expect(mirror.checkGrowth("ann", 0)).toBeUndefined();
  expect(mirror.checkGrowth("bob", 1_000)).toBeUndefined();
});

test("writes count against their user's share before they are stored", async () => {
  const large = new Uint8Array(999_000);
  const entryOf = (user: string, at: number, value = large) => ({
    key: sessionKey(user, String(at)),
    value,
    version: 1,
  });
  const mirror = await mirrorOf(Array.from({ length: 197 }, (_, at) => entryOf("ann", at)));
  let result: CatalogWriteResult = { kind: "conflict", key: entryOf("ann", 200).key, current: undefined };
  const write: CatalogApi["write"] = async () => result;
  const writer = new SessionWriter({ write } as CatalogApi, mirror, clock, new AbortController().signal);
  const put = (...entry: Parameters<typeof entryOf>) =>
    writer.write({ kind: "put", ...entryOf(...entry) }).then(
      ({ kind }) => kind,
      ({ code }: ClusterError) => code,
    );
  expect(await put("ann", 200)).toBe("conflict");
  result = { kind: "written", version: 2 };
  const burst = await Promise.all([put("ann", 201), put("ann", 202), put("ann", 203), put("bob", 1)]);
  expect(burst).toEqual(["written", "written", "POLICY_VIOLATION", "written"]);
  const grown = await Promise.all([200, 20_000].map((more, at) => put("ann", at, new Uint8Array(999_000 + more))));
  expect(grown).toEqual(["written", "POLICY_VIOLATION"]);
});

test("changes share a write, and only those that conflict or are rejected fail", async () => {
  const writes: string[][] = [];
  const write: CatalogApi["write"] = async (_table, changes) => {
    const names = changes.map(({ key }) => key.slice(2));
    writes.push(names);
    if (names.includes("taken")) return { kind: "conflict", key: "a\0taken", current: undefined };
    if (names.includes("fenced")) throw new ClusterError("STALE_BROKER_EPOCH", "fenced");
    return { kind: "written", version: 9 };
  };
  const mirror = await mirrorOf([{ key: "a\0outdated", value, version: 2 }]);
  const writer = new SessionWriter({ write } as CatalogApi, mirror, clock, new AbortController().signal);
  const put = (name: string): CatalogChange => ({ kind: "put", key: `a\0${name}`, value, ifVersion: 1 });
  const outcomes = ["one", "taken", "outdated", "fenced", "two"].map((name) =>
    writer.write(put(name)).then(
      ({ kind }) => kind,
      ({ code }: ClusterError) => code,
    ),
  );
  expect(await Promise.all(outcomes)).toEqual(["written", "conflict", "conflict", "STALE_BROKER_EPOCH", "written"]);
  expect(writes[0]).toEqual(["one", "taken", "fenced", "two"]);
});

test("a storm of CONNECTs is admitted newest first, without those that have left", async () => {
  const overdue: (() => void)[] = [];
  const setTimer: Clock["setTimer"] = (delayMs, callback) => {
    if (delayMs === admittedMsMax) overdue.push(callback);
    return { cancel() {} };
  };
  const admission = new Admission({ ...clock, setTimer });
  const started: string[] = [];
  const finish: (() => void)[] = [];
  const connect = (name: string, signal = new AbortController().signal) =>
    admission.run(signal, () => {
      started.push(name);
      return new Promise<void>((resolve) => finish.push(resolve));
    });
  for (let count = 0; count < admittedMax; count += 1) void connect("early");
  const leaving = new AbortController();
  const [, left] = [connect("oldest"), connect("leaves", leaving.signal), connect("older"), connect("newest")];
  leaving.abort(new ClusterError("NETWORK_EXCEPTION", "closed"));
  await expect(left).rejects.toThrow("closed");
  expect(started).toHaveLength(admittedMax);

  // The second has hung, and makes way only once.
  finish[0]!();
  overdue[1]!();
  finish[1]!();
  await turn(clock);
  expect(started.slice(admittedMax)).toEqual(["newest", "older"]);
  finish[2]!();
  await turn(clock);
  expect(started.at(-1)).toBe("oldest");
});
