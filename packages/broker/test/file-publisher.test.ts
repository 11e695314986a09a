import { emptyImage, type MetadataImage, replayAll } from "@varve/metadata";
import { defaults, serverConfigTable } from "@varve/model";
import { expect, test, vi } from "vitest";
import { FilePublisher, type FilePublisherOptions } from "../src/settings/file-publisher.ts";

test("a file value that the cluster overrides is logged once per process", () => {
  const warn = vi.fn();
  const publisher = new FilePublisher({
    nodeId: 1,
    incarnation: "a",
    file: { ...defaults(serverConfigTable), "log.retention.ms": 2_592_000_000, "num.partitions": 6 },
    logger: { warn },
    link: { publishSettings: async () => {} },
  } as unknown as FilePublisherOptions);
  const image = replayAll({ ...emptyImage, featureLevel: 8 }, [
    { kind: "setting", resourceType: "cluster", resourceName: "", key: "log.retention.ms", value: "259200000" },
  ]);
  for (const epoch of [1, 2])
    publisher.follow({ ...image, brokers: new Map([[1, { incarnation: "a", epoch }]]) } as unknown as MetadataImage);
  expect(warn.mock.calls).toEqual([
    [expect.stringContaining("overrides"), { key: "log.retention.ms", file: "30d", inForce: "3d", setFor: "cluster" }],
  ]);
});
