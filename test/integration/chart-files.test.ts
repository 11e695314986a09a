// The Helm chart has this release's version, settings and alerts. `npm run generate` updates the files.

import { lstatSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type Property, parseValue, serverConfigTable } from "@varve/model";
import { expect, test } from "vitest";

const read = (path: string) => readFileSync(join(import.meta.dirname, "../..", path), "utf8");

const settings = Object.entries<Property>(serverConfigTable).sort(([one], [other]) => (one < other ? -1 : 1));

const patternByType = {
  boolean: "true|false|1|0",
  count: "-?[0-9]+",
  ratio: "([0-9]+([.][0-9]*)?|[.][0-9]+)([eE]-?[0-9]+)?",
  ms: "-?([0-9]+|(([0-9]+ *ms|[0-9]+([.][0-9]+)? *[smhdw]) *)+)",
  bytes: "-?([0-9]+( *[bB])?|[0-9]+([.][0-9]+)? *[kmgtKMGT][iI]?[bB])",
};

/** In the syntax that Go and JavaScript share. Undefined for free text. */
function patternOf(property: Property): string | undefined {
  if (property.type === "text") return undefined;
  if (property.type !== "choice" && property.type !== "list") return `^(${patternByType[property.type]})$`;
  if (property.choices === undefined) return undefined;
  const choice = `(${property.choices.map((text) => text.replaceAll(".", "[.]")).join("|")})`;
  return property.type === "choice" ? `^${choice}$` : `^(\\s*${choice}\\s*(,\\s*${choice}\\s*)*)?$`;
}

/** What the chart checks. The bounds are text, which Helm prints without an exponent. */
function ruleOf(key: string, property: Property): object {
  const pattern = patternOf(property);
  const parsed = parseValue(key, property, "?");
  if (pattern === undefined || !("problem" in parsed)) return {};
  const form = parsed.problem.slice(`${key} must be `.length, -', not "?"'.length);
  if (!("min" in property)) return { pattern, form };
  // The server reads Kafka's Long.MAX_VALUE as unlimited.
  const max = property.max === Number.MAX_SAFE_INTEGER ? 2n ** 63n - 1n : property.max;
  return { pattern, form, min: String(property.min), max: String(max) };
}

test("the chart lists every server setting, so that it can reject a misspelled name or a bad value", async () => {
  const lines = settings.map(([key, property]) => `${key}: ${JSON.stringify(ruleOf(key, property))}\n`);
  await expect(lines.join("")).toMatchFileSnapshot("../../deploy/helm/files/settings.yaml");
});

test("the chart's patterns accept the forms that the server accepts", () => {
  const texts = [
    ...["", "0", "1", "-1", "0.5", ".5", "1e-3", "true", "yes", "7d", "1dd", "1h 30m", "1.5h", "1.5ms", "500ms"],
    ...["512B", "1.5GiB", "1 gb", "1G", "fsync", "delete", "compact, delete", "delete,", "broker,controller"],
  ];
  const mismatches = settings.flatMap(([key, property]) => {
    const pattern = patternOf(property);
    if (pattern === undefined) return [];
    const unbounded =
      "min" in property ? { ...property, min: property.type === "ratio" ? 0 : -1, max: 2 ** 52 } : property;
    const isAccepted = (text: string) => "value" in parseValue(key, unbounded, text);
    return texts.filter((text) => new RegExp(pattern).test(text) !== isAccepted(text)).map((text) => `${key}=${text}`);
  });
  expect(mismatches).toEqual([]);
});

test("the chart's default image tag is this release's version", () => {
  expect(read("deploy/helm/Chart.yaml")).toContain(`\nappVersion: ${JSON.parse(read("package.json")).version}\n`);
});

test("deploy/alerts.yaml is a copy of the chart's rules, since a link would not survive a download", async () => {
  expect(lstatSync(join(import.meta.dirname, "../../deploy/alerts.yaml")).isFile()).toBe(true);
  await expect(read("deploy/helm/files/alerts.yaml")).toMatchFileSnapshot("../../deploy/alerts.yaml");
});
