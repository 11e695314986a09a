// A caller's requests wait for its own earlier ones, and for no other.

import { expect, test } from "vitest";
import { WriteWindows } from "../src/requests/write-windows.ts";

test("a full window delays only its caller's requests for that topic, which keep their order", async () => {
  const windows = new WriteWindows();
  const leave = await windows.enter("ann", "t", 16_777_216);
  const admitted: string[] = [];
  const enter = (holder: string, topic: string, bytes: number) =>
    windows.enter(holder, topic, bytes).then(() => admitted.push(`${holder} ${topic} ${bytes}`));
  const waiting = [enter("ann", "t", 2), enter("ann", "t", 1)];
  await Promise.all([enter("bo", "t", 1), enter("ann", "u", 1)]);
  expect(admitted).toEqual(["bo t 1", "ann u 1"]);
  leave();
  await Promise.all(waiting);
  expect(admitted.slice(2)).toEqual(["ann t 2", "ann t 1"]);
});
