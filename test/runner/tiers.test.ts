// Which files `npm test` and `npm test -- NAME` run.

import { expect, test } from "vitest";
import { filesAbout, slowTests, testFiles, tierOf } from "./tiers.ts";

test("a file's directory decides its tier, unless it is listed", () => {
  expect(tierOf("packages/gateways/mqtt/test/new.test.ts")).toBe("fast");
  expect(tierOf("packages/gateways/mqtt/test/scenarios/new.test.ts")).toBe("slow");
  expect(tierOf("packages/gateways/mqtt/test/system/new.test.ts")).toBe("system");
  expect(tierOf("test/integration/new.test.ts")).toBe("slow");
  expect(tierOf("test/sim/seed.test.ts")).toBe("slow");
});

test("every file that is listed as slow exists", () => {
  const files = testFiles();
  expect(slowTests.filter((path) => !files.includes(path))).toEqual([]);
});

test("a protocol's name selects its package and the tests that share its scenarios", () => {
  const files = filesAbout("stomp");
  expect(files).toContain("packages/gateways/stomp/test/codec.test.ts");
  expect(files).toContain("packages/gateways/amqp/test/system/clients.test.ts");
  expect(files).not.toContain("packages/gateways/amqp/test/v10/codec.test.ts");
});

test("a package's name also selects the tests about it in other directories", () => {
  expect(filesAbout("replay")).toContain("test/system/kills/replay-kills.test.ts");
});
