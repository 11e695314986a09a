// The topics that the manual's examples create work with the gateways and with each other.

import { busMessageBytesMax } from "@varve/gateway";
import { expect, test } from "vitest";
import { readPage } from "../support/examples.ts";

test.each(["docs/mqtt.md", "docs/protocols.md"])("%s gives a topic the size limit that a gateway would", (page) => {
  const limit = /max\.message\.bytes(?:": |` to )([\d_]+)/.exec(readPage(page))?.[1];
  expect(Number(limit?.replaceAll("_", ""))).toBe(busMessageBytesMax);
});

test("the README and the tutorial share no topic or group, so both can run on one cluster", () => {
  const namesIn = (page: string) =>
    [...readPage(page).matchAll(/(?:\btopic\(|\bname: |\bgroup: )"([^"]+)"/g)].map((match) => match[1]);
  const readme = namesIn("README.md");
  expect(readme).toContain("orders");
  expect(namesIn("docs/getting-started.md").filter((name) => readme.includes(name))).toEqual([]);
});
