// `npm start` on fresh data.

import { existsSync } from "node:fs";
import { expect, test } from "vitest";
import { runDemo } from "../../support/processes/demo.ts";

test("the demo survives a killed leader, consumer and queue worker, replays the topic, and removes its data", async () => {
  const [, directory] = /data in (\S+)/.exec(await runDemo())!;
  expect(existsSync(directory!)).toBe(false);
});
