// Keeps the parsers' fuzzer working between soak runs.

import { test } from "vitest";
import { runSeed } from "./targets.ts";

test("the HTTP/2 and HPACK parsers pass the fuzzer's first seeds", async () => {
  for (let seed = 1; seed <= 10; seed++) await runSeed(seed);
});
