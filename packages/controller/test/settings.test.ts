import type { SettingsChange } from "@varve/api";
import { type MetadataImage, replayAll, settingsOf } from "@varve/metadata";
import { expect, test } from "vitest";
import { alterSettings } from "../src/decide/alter-settings.ts";
import { publishSettings } from "../src/decide/file-settings.ts";
import { removeBroker } from "../src/decide/remove-broker.ts";
import { clusterOf, withBroker } from "./images.ts";

const cluster: MetadataImage = clusterOf(1, 2, 3);

function change(set: Record<string, string>, rest: Partial<SettingsChange> = {}): SettingsChange {
  const resource = { type: "cluster", name: "" } as const;
  return { resource, set: new Map(Object.entries(set)), unset: [], validateOnly: false, ...rest };
}

function published(image: MetadataImage, brokerId: number, file: Record<string, string>): MetadataImage {
  const { epoch } = image.brokers.get(brokerId)!;
  return replayAll(image, publishSettings(image, brokerId, epoch, new Map(Object.entries(file))).records);
}

test("values are stored in their canonical form, and only when they change", () => {
  const request = change({ "log.segment.bytes": "64MiB" });
  const { records } = alterSettings(cluster, request);
  expect(records).toMatchObject([{ key: "log.segment.bytes", value: "67108864" }]);
  expect(alterSettings(replayAll(cluster, records), request).records).toEqual([]);
  expect(alterSettings(cluster, { ...request, validateOnly: true }).records).toEqual([]);
});

test("one error lists every problem", () => {
  const set = { "min.insync.replicas": "0", listener: "x", ["__proto__"]: "1", "log.level": "warn" };
  expect(() => alterSettings(cluster, change(set, { unset: ["log.level"] }))).toThrow(
    /between 1 and 32767.*listener needs a restart.*"__proto__" is not a setting.*both set and unset/,
  );
});

test.each([
  ["broker", "01"],
  ["broker", "2147483648"],
  ["cluster", "1"],
  ["group", ""],
  ["cluster-file", ""],
])("the resource %s %j is rejected", (type, name) => {
  const resource = { type, name } as SettingsChange["resource"];
  expect(() => alterSettings(cluster, change({}, { resource }))).toThrow(/broker id|no name|group id|resource type/);
});

test("a stopped broker's file holds a default back until the broker is removed, with its settings", () => {
  const file = { "log.retention.ms": "1000" };
  let image = withBroker(published(cluster, 3, { "log.retention.ms": "2000" }), 3, { isFenced: true });
  const own = change({ "log.level": "debug" }, { resource: { type: "broker", name: "3" } });
  image = published(published(replayAll(image, alterSettings(image, own).records), 1, file), 2, file);
  expect(image.topicDefaults["retention.ms"]).toBe(604_800_000);
  image = replayAll(image, removeBroker(image, 3).records);
  expect(image.topicDefaults["retention.ms"]).toBe(1000);
  expect([settingsOf(image, "broker", 3).size, settingsOf(image, "broker-file", 3).size]).toEqual([0, 0]);
});

test("an earlier incarnation cannot publish its file", () => {
  expect(() => publishSettings(cluster, 1, 999, new Map())).toThrow(/not registered in epoch 999/);
});
