// Filters, the trie and routes agree on which subjects match.

import { subjectOfText, textOfSubject, translateSubject } from "@varve/model";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { protocolOfTopic } from "../src/records/header-access.ts";
import { Routes } from "../src/subjects/routes.ts";
import {
  filterCovers,
  filtersOverlap,
  literalPrefix,
  matchesFilter,
  parseFilter,
  prefixFilter,
  type SubjectFilter,
} from "../src/subjects/subject-filter.ts";
import { SubjectTrie } from "../src/subjects/subject-trie.ts";

const level = fc.constantFrom("", "a", "ab", "b");
const subject = fc.array(level, { minLength: 1, maxLength: 4 }).map((levels) => levels.join("/"));
const wildcardFilter = fc
  .record({ levels: fc.array(fc.option(level), { maxLength: 3 }), rest: fc.constantFrom("none", "any", "some") })
  .filter(({ levels, rest }) => levels.length > 0 || rest !== "none");
const filter: fc.Arbitrary<SubjectFilter> = fc.oneof(
  wildcardFilter,
  subject.map((prefix) => prefixFilter(prefix, "/")),
);

test.each([
  ["a/#", ["a", "a/", "a/b/c"], ["ab", "b/a"]],
  ["+/b", ["a/b", "/b"], ["b", "a/b/", "a/bb"]],
  ["+", ["a", ""], ["/", "a/b"]],
])("%s matches as in MQTT", (text, matching, others) => {
  const matches = [...matching, ...others].filter((each) => matchesFilter(parseFilter(text)!, each, "/"));
  expect(matches).toEqual(matching);
});

test("a misplaced wildcard is no filter", () => {
  expect(["", "a#", "#/a", "a/b+"].map(parseFilter)).toEqual([undefined, undefined, undefined, undefined]);
});

test("a prefix filter matches exactly the subjects that start with it", async () => {
  await fc.assert(
    fc.property(subject, subject, (prefix, each) => {
      expect(matchesFilter(prefixFilter(prefix, "/"), each, "/")).toBe(each.startsWith(prefix));
    }),
  );
});

test("the trie finds what a scan of its filters finds, and is empty after they are removed", async () => {
  await fc.assert(
    fc.property(fc.array(filter, { maxLength: 20 }), subject, (filters, each) => {
      const trie = new SubjectTrie<number>("/");
      for (const [at, one] of filters.entries()) trie.add(one, at);
      for (const [first, one] of filters.entries()) {
        const expected = [...filters.keys()].filter((at) => at >= first && matchesFilter(filters[at]!, each, "/"));
        expect(trie.match(each).sort((a, b) => a - b)).toEqual(expected);
        trie.remove(one, first);
      }
      expect(trie.isEmpty).toBe(true);
    }),
  );
});

test("overlap, cover and literal prefix hold for every matching subject", async () => {
  await fc.assert(
    fc.property(wildcardFilter, filter, subject, (outer, inner, each) => {
      if (!matchesFilter(inner, each, "/")) return;
      expect(each.startsWith(literalPrefix(inner, "/"))).toBe(true);
      if (matchesFilter(outer, each, "/")) expect(filtersOverlap(outer, inner)).toBe(true);
      else expect(filterCovers(outer, inner)).toBe(false);
    }),
    { numRuns: 3_000 },
  );
});

test("translating a subject there and back restores it", async () => {
  const separator = fc.constantFrom("/", ".", ":");
  await fc.assert(
    fc.property(fc.string({ unit: fc.constantFrom("a", "/", ".", ":") }), separator, separator, (text, from, to) => {
      const translated = translateSubject(text, from, to);
      expect(translated.split(to)).toHaveLength(text.split(from).length);
      expect(translateSubject(translated, to, from)).toBe(text);
    }),
  );
});

test("a subject keeps a leading byte order mark as text", () => {
  expect(textOfSubject(subjectOfText("\ufeffdevices/#"))).toBe("\ufeffdevices/#");
});

test("the first matching route decides, for every protocol", () => {
  const routes = new Routes(["plant/+/heat=heat", "plant/#=plant", "rpc/#=nats"]);
  expect(routes.route("nats", "plant.7.heat")).toEqual({ topic: "heat", key: "plant/7/heat" });
  expect(routes.route("redis", "plant:7:v1.2")).toEqual({ topic: "plant", key: "plant/7/v1.2" });
  expect(routes.route("mqtt", "rpc/sum")).toEqual({ topic: "nats", key: "rpc.sum" });
  expect(routes.route("redis", "news:x")).toEqual({ topic: "redis", key: "news:x" });
  const topicsOf = (text: string) => routes.topicsOf("mqtt", parseFilter(text)!);
  expect(topicsOf("plant/7/heat")).toEqual(["heat"]);
  expect(topicsOf("plant/7/+")).toEqual(["heat", "plant"]);
  expect(topicsOf("+/sum")).toEqual(["plant", "nats", "mqtt"]);
});

test("a record's reply subject is routed with the separator of the record's topic", () => {
  const routes = new Routes(["door/#=doors"]);
  const routed = (topic: string, subject: string) => routes.route(protocolOfTopic(topic), subject);
  expect([routed("amqp", "door.1"), routed("nats", "door.1"), routed("other", "door/1")]).toEqual(
    Array(3).fill({ topic: "doors", key: "door/1" }),
  );
});
