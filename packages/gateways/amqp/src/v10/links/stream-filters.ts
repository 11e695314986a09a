// The filters of a stream's receiver: RabbitMQ's own, and those of AMQP Filter Expressions 1.0.

import type { ConsumerOptions, HeaderValue, Message } from "@varve/gateway-exchanges";
import { ClusterError, compileSelector, exactTextOf, joinBytes } from "@varve/model";
import { type Entries, isKind, type Value } from "../codec/decoder.ts";
import { codes } from "../codec/descriptors.ts";
import { described, encode, encoded, type Field, symbol } from "../codec/encoder.ts";
import { AmqpError } from "../errors.ts";
import { headerValueOf } from "../mapping/incoming.ts";
import { fieldOf, toPayload } from "../mapping/outgoing.ts";
import { lookUp, propertyFields, readSections, type Sections } from "../mapping/sections.ts";

export interface StreamFilters {
  readonly options: Pick<ConsumerOptions, "arguments" | "matches">;
  /** The filters that the node applies, by key, to list in its `attach` response. */
  readonly applied: ReadonlyMap<string, Field>;
}

type Test = (sections: Sections) => boolean;

/** Maps the keys of RabbitMQ's stream filters to the equivalent consumer arguments of AMQP 0-9-1. */
const argumentNames = new Map([
  ["rabbitmq:stream-offset-spec", "x-stream-offset"],
  ["rabbitmq:stream-filter", "x-stream-filter"],
  ["rabbitmq:stream-match-unfiltered", "x-stream-match-unfiltered"],
]);
/** The position of each field of the properties section, by a name such as `reply-to`. */
const propertyPositions = new Map(
  Object.entries(propertyFields).map(([key, at]) => [
    key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`),
    at,
  ]),
);
/** The most comparisons in all of a receiver's property filters together. */
const comparisonsMax = 32;

/**
 * Parses a receiver's stream filters, and leaves out unknown ones.
 * @throws {AmqpError}
 */
export function streamFiltersOf(filters: readonly (readonly [string, Value])[]): StreamFilters {
  const table: [string, HeaderValue][] = [];
  const tests: Test[] = [];
  const applied = new Map<string, Field>();
  for (const [key, filter] of filters) {
    const name = argumentNames.get(key);
    const value = headerValueOf(filter);
    if (name !== undefined) {
      table.push([name, value]);
      applied.set(key, encoded(joinBytes([Uint8Array.of(0), encode([symbol(key), fieldOf(value)])])));
    } else if (isKind(filter, "described")) {
      const added = testsOf(filter.code, filter.value);
      if (added === undefined) continue;
      if (tests.push(...added) > comparisonsMax) throw invalid(`filters may have ${comparisonsMax} comparisons`);
      applied.set(key, described(filter.code, fieldOf(value)));
    }
  }
  const matches = (message: Message) => {
    const sections = readSections(toPayload(message, { count: 1, isRedelivered: false }));
    return tests.every((test) => test(sections));
  };
  return { options: { arguments: table, matches: tests.length === 0 ? undefined : matches }, applied };
}

function testsOf(code: number, value: Value): Test[] | undefined {
  if (code === codes.sqlFilter) return [sqlTestOf(value)];
  if (code !== codes.propertiesFilter && code !== codes.applicationPropertiesFilter) return undefined;
  if (!isKind(value, "map")) throw invalid("a filter of properties must be a map");
  return value.entries.map(([key, wanted]) => {
    if (typeof key !== "string") throw invalid("a filter's keys must be names");
    const read = code === codes.propertiesFilter ? propertyReaderOf(key) : applicationReaderOf(key);
    const matches = matcherOf(wanted);
    return (sections) => matches(read(sections));
  });
}

function propertyReaderOf(name: string): (sections: Sections) => Value {
  const at = propertyPositions.get(name);
  if (at === undefined) throw invalid(`a message has no property ${name.slice(0, 100)}`);
  return ({ properties }) => properties?.any(at) ?? null;
}

function applicationReaderOf(name: string): (sections: { applicationProperties: Entries }) => Value {
  return ({ applicationProperties }) => lookUp(applicationProperties, name);
}

/**
 * Returns a test for one value of a property filter. Null matches anything. In a string, `&p:` asks for a prefix
 * and `&s:` for a suffix, and `&&` is an `&`.
 */
function matcherOf(wanted: Value): (value: Value) => boolean {
  if (wanted === null) return () => true;
  if (typeof wanted === "string") {
    const rest = wanted.slice(3);
    if (wanted.startsWith("&p:")) return (value) => typeof value === "string" && value.startsWith(rest);
    if (wanted.startsWith("&s:")) return (value) => typeof value === "string" && value.endsWith(rest);
    const text = wanted.startsWith("&&") ? wanted.slice(1) : wanted;
    return (value) => value === text;
  }
  if (wanted instanceof Uint8Array)
    return (value) =>
      value instanceof Uint8Array && value.length === wanted.length && value.every((byte, at) => byte === wanted[at]);
  const text = scalarTextOf(wanted);
  if (text === null) throw invalid("a filter cannot compare lists or maps");
  return (value) => typeof value !== "string" && scalarTextOf(value) === text;
}

/** Compiles an SQL filter. The syntax is that of a JMS selector, in which a name may start with its message section. */
function sqlTestOf(sql: Value): Test {
  if (typeof sql !== "string") throw invalid("a SQL filter must be a string");
  const readers = new Map<string, (sections: Sections) => Value>();
  const quoted = sql.replace(
    /'[^']*'|"[^"]*"|\b([a-z][a-z_-]*)\.([a-z_]\w*)/gi,
    (text, section?: string, name = "") => {
      if (section === undefined) return text;
      if (section === "properties" || section === "p") readers.set(text, propertyReaderOf(name.replaceAll("_", "-")));
      else if (section === "application_properties" || section === "a") readers.set(text, applicationReaderOf(name));
      else if ((section === "header" || section === "h") && name === "priority")
        readers.set(text, ({ header }) => header?.any(1) ?? 4);
      else throw invalid(`a SQL filter cannot test ${text.slice(0, 100)}`);
      return `"${text}"`;
    },
  );
  try {
    const matches = compileSelector(quoted);
    return (sections) => matches((name) => scalarTextOf((readers.get(name) ?? applicationReaderOf(name))(sections)));
  } catch (error) {
    throw error instanceof ClusterError ? invalid(error.message) : error;
  }
}

function scalarTextOf(value: Value): string | null {
  const plain = headerValueOf(value);
  if (plain instanceof Uint8Array) return exactTextOf(plain) ?? null;
  if (typeof plain !== "object") return String(plain);
  return plain?.kind === "timestamp" ? String(plain.ms) : null;
}

function invalid(problem: string): AmqpError {
  return new AmqpError("amqp:invalid-field", problem);
}
