// The estimate of a metadata image's heap.

import { emptyImage, replay } from "@varve/metadata";
import { expect, test } from "vitest";
import { ImageSize } from "../src/budget/image-size.ts";

test("a topic's growth points count", () => {
  const topicId = "x8-LZhiYRROIp6xrAbMdBQ";
  const image = replay(emptyImage, { kind: "topic", topicId, name: "a" });
  const grown = { ...image.topics.get(topicId), growths: [{ points: Array(1_000).fill(1) }] };
  const size = new ImageSize();
  const before = size.heapBytesOf(image);
  expect(size.heapBytesOf({ ...image, topics: image.topics.set(topicId, grown) }) - before).toBe(8_000);
});
