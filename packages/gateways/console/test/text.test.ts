// The text that the console derives from records and forms.

import { execFileSync } from "node:child_process";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { replayCommand } from "../src/page/replay/commands.ts";
import { cliPosition, commandLine } from "../src/page/text/cli.ts";
import { integerOf, preview, visible } from "../src/page/text/fields.ts";
import { celOf, plainTextOf } from "../src/page/text/filter.ts";
import { parseDuration, relative, time, zoneName } from "../src/page/text/format.ts";
import { indentJson } from "../src/page/text/json-tokens.ts";
import { describeValue } from "../src/page/text/setting-value.ts";

const indented = (text: string) =>
  indentJson(text)
    ?.map((token) => token.text)
    .join("");

test.skipIf(process.platform === "win32")("a POSIX shell passes each word of a command on unchanged", () => {
  const args = ["a b", "it's", '"', "$HOME", "`x`", "a\nb", "*", "~", "#", "a;b", "\\", "", "=x", "{a,b}", "é"];
  const script = `varve() { printf '%s\\0' "$@"; }; ${commandLine({ path: "group", args })}`;
  expect(execFileSync("sh", ["-c", script], { encoding: "utf8" }).split("\0")).toEqual(["group", ...args, ""]);
});

test("flags are repeated or left out, and a name with a leading dash follows --", () => {
  const flags = { config: ["a=1", "b=2"], partition: 0, where: "", yes: true, follow: false, rate: undefined };
  expect(commandLine({ path: "x", args: ["-t"], flags })).toBe(
    "varve x --config a=1 --config b=2 --partition 0 --yes -- -t",
  );
});

test("a replay's command has the options that only the API can set", () => {
  const spec = {
    topic: "a",
    to: { topic: "b" },
    from: { group: "billing" },
    until: "42",
    partitions: [0, 2],
    skipExpired: true,
    speed: 2,
  };
  expect(commandLine(replayCommand(spec, false))).toBe(
    "varve replay run a --from group:billing --until @42 --partition 0,2 --skip-expired --to-topic b --speed 2",
  );
});

test.each(["\u001b[201~", "\u0003", "\r", "\u009b"])(
  "a command with the control character in %j is not written",
  (text) => {
    expect(() => commandLine({ path: "consume", flags: { where: `a${text}b` } })).toThrow("control character");
  },
);

test("only an offset gets an @", () => {
  expect(["42", "@42", "-2h", "1777636800000"].map(cliPosition)).toEqual(["@42", "@42", "-2h", "1777636800000"]);
});

test("JSON is indented like JSON.stringify, but its numbers stay as written", async () => {
  await fc.assert(
    fc.property(
      fc.jsonValue({ maxDepth: 5 }),
      (value) => indented(JSON.stringify(value)) === JSON.stringify(value, undefined, 2),
    ),
  );
  expect(indented('{ "a" : 1.50, "a":[ ], "b":1e400}')).toBe('{\n  "a": 1.50,\n  "a": [],\n  "b": 1e400\n}');
  expect(indented("{'a':1}")).toBeUndefined();
});

test("deeply nested JSON does not grow quadratically", () => {
  expect(indented("[".repeat(2_000) + "]".repeat(2_000))!.length).toBeLessThan(200_000);
});

test("control and bidirectional characters are shown as escapes, and bytes as hex", () => {
  expect(visible("a\u001b\u202e\tb\r\n\r")).toBe("a\\u001b\\u202e\tb\r\n\\u000d");
  expect(preview({ b64: btoa("\u00ff".repeat(1_000)) })).toMatch(/^ff( ff){89}$/);
});

test("a timestamp that is no date is a dash", () => {
  expect([1777636800000, -1, 2 ** 62].map((ms) => time(ms))).toEqual(["2026-05-01 12:00:00.000", "–", "–"]);
});

test("an integer key is shown as hex, though it is valid UTF-8", () => {
  expect([preview("\0\0\0\u001d"), integerOf("\0\0\0\u001d")]).toEqual(["00 00 00 1d", "int32 29"]);
  expect(integerOf({ b64: btoa("\u00ff".repeat(8)) })).toBe("int64 -1");
  expect([preview("a\tb\n"), integerOf("abcd")]).toEqual(["a\tb\n", undefined]);
});

test("times are shown in a zone, and relative to now", () => {
  expect([time(1777636800000, 330), zoneName(330), zoneName(-60)]).toEqual([
    "2026-05-01 17:30:00.000",
    "UTC+05:30",
    "UTC-01:00",
  ]);
  expect([7_190_000, 3_599_000, -300_000, 400].map(relative)).toEqual(["in 2 h", "in 1 h", "5 min ago", "now"]);
});

test("a duration needs its unit", () => {
  expect(["1h30m", "2 d", "1.5s", "5 min"].map((text) => parseDuration("delay", text))).toEqual([
    5_400_000, 172_800_000, 1_500, 300_000,
  ]);
  for (const text of ["10", "-1s", "1 month"]) expect(() => parseDuration("delay", text)).toThrow("delay must be");
});

test.each(["ord_10042", "ada@example.com", '"key":"a"', "api.key.rotated", "<text>hi</text>", "key not found", "a=b"])(
  "%j is searched for as text",
  (typed) => expect(plainTextOf(typed)).toBe(typed),
);

test.each([
  "value.id >",
  "key=='a'",
  '"a" in headers',
  "has(value.x)",
  "100 < offset",
  "offset - 5 > 3",
  'key + "x" == "ax"',
  '!text.contains("a")',
  "",
])("%j is taken as CEL", (typed) => expect(celOf(typed)).toBe(typed));

test("quotes make anything plain text", () => {
  expect(celOf('"Value.total"')).toContain('valueText.lowerAscii().contains("value.total")');
});

test.each([
  ["max.compaction.lag.ms", "9007199254740991", { words: "unlimited" }],
  ["retention.bytes", "-1", { raw: "-1", words: "unlimited" }],
  ["segment.bytes", "1073741824", { raw: "1073741824", words: "1 GiB" }],
  ["retention.bytes", "5000000000", { raw: "5000000000", words: "5 GB" }],
  ["share.auto.offset.reset", "latest", { words: "not set" }],
])("the default %s=%s is put in words", (key, value, described) => {
  expect(describeValue({ key, value, isSet: false })).toEqual(described);
});
