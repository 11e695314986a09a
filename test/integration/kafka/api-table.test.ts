import { readFileSync } from "node:fs";
import { handlers } from "@varve/transport-kafka";
import { expect, test } from "vitest";

test("docs/reference/kafka.md lists exactly the served APIs and versions", () => {
  const page = readFileSync(new URL("../../../docs/reference/kafka.md", import.meta.url), "utf8");
  const rows = [...handlers.values()].map(({ schema, versions = schema.versions }) => {
    const range = new Set([Math.max(versions.min, schema.versions.min), versions.max]);
    return `${schema.name} ${[...range].join("–")}`;
  });
  const table = page.split("| APIs and versions |")[1];
  expect(table.match(/\w+ [\d–]+/g).sort()).toEqual(rows.sort());
});
