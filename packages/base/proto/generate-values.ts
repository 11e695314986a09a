// Generates the conversions between the messages of unary RPCs and values in the API's terms:
//
//   bytes topic_id, incarnation, directory_id   a UUID as text
//   topic_id together with partition            `id: PartitionId`
//   int64                                       a safe integer; an `Offset` if its name ends in "offset"
//   map                                         a `Map`
//   a message with an `error`                   an `Outcome` of its other fields
//   an unset message field                      undefined
//
// field-rules.ts lists the exceptions.

import protobuf from "protobufjs";
import { type FieldRule, fieldRules, listWrappers } from "./field-rules.ts";
import { rpcsOf, services } from "./generate-methods.ts";

/** TypeScript source that converts one field or element. */
interface Conversion {
  /** What decoding returns. */
  readonly type: string;
  /** What encoding accepts, if that is more. */
  readonly input?: string;
  readonly decode: (source: string) => string;
  readonly encode: (source: string) => string;
}

const same = (source: string): string => source;
const snakeCase = (name: string): string => name.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
const fieldKey = (field: protobuf.Field): string => `${field.parent?.name}.${snakeCase(field.name)}`;
const ruleOf = (field: protobuf.Field): FieldRule => fieldRules[fieldKey(field)] ?? {};
const isPartitionId = (message: protobuf.Type): boolean => Object.keys(message.fields).join() === "topicId,partition";
const isNullable = (field: protobuf.Field): boolean =>
  !field.repeated && (field.partOf !== null || field.resolvedType instanceof protobuf.Type);

function elementConversion(field: protobuf.Field): Conversion {
  const { resolvedType: message } = field;
  const label = `"${snakeCase(field.name)}"`;
  const { displayedAs, range = /offset$/i.test(field.name) ? "offset" : undefined } = ruleOf(field);
  const decoded = (type: string, decode = same): Conversion => ({ type, decode, encode: same });
  if (message instanceof protobuf.Enum) return decoded(`contract.${message.name}`);
  if (message !== null) {
    if (isPartitionId(message))
      return { type: "PartitionId", decode: (x) => `toPartitionId(${x})`, encode: (x) => `fromPartitionId(${x})` };
    const { name } = message;
    return {
      type: name,
      input: `${name}Input`,
      decode: (x) => `to${name}(${x}, bounds)`,
      encode: (x) => `from${name}(${x})`,
    };
  }
  if (field.map) {
    return {
      type: "ReadonlyMap<string, string>",
      decode: (x) => `toConfig(${x})`,
      encode: (x) => `Object.fromEntries(${x})`,
    };
  }
  if (field.type === "bytes") {
    const encode = (x: string) => `uuidFromText(${x})`;
    if (/^topicIds?$/.test(field.name)) return { type: "TopicId", decode: (x) => `toTopicId(${x}, ${label})`, encode };
    if (/^(incarnation|directoryId)$/.test(field.name))
      return { type: "string", decode: (x) => `toUuid(${x}, ${label})`, encode };
    return decoded("Uint8Array", (x) => `toBytes(${x})`);
  }
  if (field.type === "string")
    return displayedAs ? decoded(displayedAs, (x) => `${x} as ${displayedAs}`) : decoded("string");
  if (field.type === "bool") return decoded("boolean");
  if (typeof range === "number") return decoded("number", (x) => `atLeast(${range}, ${x}, ${label})`);
  if (!field.type.endsWith("int64") || range === "unchecked") return decoded("number");
  if (range === "offset") return { ...decoded("Offset", (x) => `toOffset(${x}, ${label})`), input: "number" };
  return decoded("number", (x) => `toSafeInteger(${x}, ${label})`);
}

function fieldConversion(field: protobuf.Field): Conversion {
  const element = elementConversion(field);
  if (!field.repeated) return element;
  const each = (list: string, convert: Conversion["decode"]) =>
    convert === same ? list : `${list}.map((item) => ${convert("item")})`;
  return {
    type: `readonly ${element.type}[]`,
    input: `readonly ${element.input ?? element.type}[]`,
    decode: (x) => each(`withinBound(${x}, "${snakeCase(field.name)}", bounds.${field.name})`, element.decode),
    encode: (x) => each(x, element.encode),
  };
}

/** One line each of the value's type, its input type, and the object literals that decode and encode it. */
type Property = readonly [type: string, input: string, decode: string, encode: string];

function fieldProperty(field: protobuf.Field): Property {
  const { name = field.name, isOptional, zeroIsUndefined } = ruleOf(field);
  const { type, input = type, decode, encode } = fieldConversion(field);
  const [wire, value] = [`message.${field.name}`, `value.${name}`];
  const isSet = isNullable(field) ? `${wire} != null` : field.repeated ? `${wire}.length > 0` : `Boolean(${wire})`;
  const orUndefined = isNullable(field) || zeroIsUndefined;
  const encoded = encode(value) === value ? value : `${value} === undefined ? undefined : ${encode(value)}`;
  return [
    isOptional ? `${name}?: ${type}` : `${name}: ${type}${orUndefined ? " | undefined" : ""}`,
    `${name}?: ${input} | undefined`,
    isOptional
      ? `...(${isSet} && { ${name}: ${decode(wire)} })`
      : `${name}: ${orUndefined ? `${isSet} ? ${decode(wire)} : undefined` : decode(wire)}`,
    `${field.name}: ${encoded}${zeroIsUndefined ? " ?? 0" : ""}`,
  ];
}

function properties(message: protobuf.Type): readonly Property[] {
  const { topicId, partition } = message.fields;
  const fields = message.fieldsArray.flatMap((field): readonly Property[] => {
    if (field.name === "error" || (topicId && field === partition)) return [];
    if (field !== topicId || partition === undefined) return [fieldProperty(field)];
    const decode = `id: { ${fieldProperty(topicId)[2]}, ${fieldProperty(partition)[2]} }`;
    return [
      [
        "id: PartitionId",
        "id: PartitionId",
        decode,
        "topicId: uuidFromText(value.id.topicId), partition: value.id.partition",
      ],
    ];
  });
  // An optional field is a oneof of its own.
  const oneofs = message.oneofsArray.filter(({ oneof }) => oneof.length > 1);
  const cases = oneofs.map(
    ({ name }): Property => [`${name}: contract.${message.name}["${name}"]`, "", `${name}: message.${name}`, ""],
  );
  return [...fields, ...cases];
}

/** The conversion of a whole message, named `message`, and of its value, named `value`. */
function messageConversion(message: protobuf.Type): Property {
  const [first] = message.fieldsArray;
  if (first !== undefined && listWrappers.includes(message.name)) {
    const { type, input = type, decode, encode } = fieldConversion(first);
    return [type, input, decode(`message.${first.name}`), `{ ${first.name}: ${encode("value")} }`];
  }
  const all = properties(message);
  const block = (column: 0 | 1 | 2 | 3, start: string, end: string) =>
    `{\n${all.map((property) => property[column] && `  ${start}${property[column]}${end}\n`).join("")}}`;
  const [type, input, decode, encode] = [
    block(0, "readonly ", ";"),
    block(1, "readonly ", ";"),
    block(2, "", ","),
    block(3, "", ","),
  ];
  if (message.fields.error === undefined) return [type, input, decode, encode];
  if (all.length === 0)
    return [
      "api.Outcome<void>",
      "api.Outcome<void>",
      "toOutcome(message, () => undefined)",
      "fromOutcome(value, () => ({}))",
    ];
  return [
    `api.Outcome<${type}>`,
    `api.Outcome<${input}>`,
    `toOutcome(message, () => (${decode}))`,
    `fromOutcome(value, (value) => (${encode}))`,
  ];
}

function messageSource(message: protobuf.Type): string {
  const { name } = message;
  const [type, input, decode, encode] = messageConversion(message);
  const parameter = (word: string, body: string) => (new RegExp(`\\b${word}[.,) ]`).test(body) ? word : `_${word}`);
  return [
    `export type ${name} = ${type};`,
    `export type ${name}Input = ${input};`,
    `export function to${name}(${parameter("message", decode)}: contract.${name}, ${parameter("bounds", decode)}: Bounds): ${name} {\nreturn ${decode};\n}`,
    `export function from${name}(${parameter("value", encode)}: ${name}Input): contract.${name}Input {\nreturn ${encode};\n}`,
  ].join("\n");
}

/** Adds the message and those inside it to `found`. */
function collect(message: protobuf.Type, found = new Set<protobuf.Type>()): Set<protobuf.Type> {
  found.add(message);
  for (const { name, resolvedType } of message.fieldsArray) {
    if (resolvedType instanceof protobuf.Type && name !== "error") collect(resolvedType, found);
  }
  return found;
}

/** The type of one side of an RPC, with the names of the repeated fields that a row may bound. */
function codecType(message: protobuf.Type): string {
  const lists = [...collect(message)].flatMap(({ fieldsArray }) => fieldsArray.filter((field) => field.repeated));
  return `ValueCodec<${message.name}Input, ${message.name}, ${[...new Set(lists.map(({ name }) => `"${name}"`))].join(" | ") || "never"}>`;
}

export function valueConversions(root: protobuf.Root): string {
  const messages = new Set<protobuf.Type>();
  const varveServices = Object.entries(services).filter(([service]) => service.startsWith("varve."));
  const tables = varveServices.map(([service, prefix]) => {
    const type = `${prefix[0]?.toUpperCase()}${prefix.slice(1)}Service`;
    const rpcs = rpcsOf(root, service).filter(({ isStream }) => !isStream);
    const members = rpcs.map(({ name, request, response }) => {
      const key = `${name[0]?.toLowerCase()}${name.slice(1)}`;
      const converters = [request, response].map((message) => `to${message.name}, from${message.name}`);
      collect(request, collect(response, messages));
      return [
        `  readonly ${key}: Rpc<${codecType(request)}, ${codecType(response)}>;\n`,
        `  ${key}: rpc(proto.${prefix}Methods.${name}, ${converters.join(", ")}),\n`,
      ];
    });
    const column = (at: number) => members.map((member) => member[at]).join("");
    return `export interface ${type} {\n${column(0)}}\nexport function ${prefix}Service(): ${type} {\nreturn {\n${column(1)}};\n}`;
  });
  const fields = [...messages].flatMap(({ fieldsArray }) => fieldsArray.map(fieldKey));
  const unknown = Object.keys(fieldRules).filter((key) => !fields.includes(key));
  if (unknown.length > 0) throw new Error(`field-rules.ts names unknown fields: ${unknown.join(", ")}`);
  const sources = [...messages].filter((message) => !isPartitionId(message)).map(messageSource);
  return `// Converts the messages of unary RPCs to values and back. Generated by the proto package's generate.ts.

import type * as api from "@varve/api";
import { type Offset, type PartitionId, type TopicId, uuidFromText } from "@varve/model";
import type { contract } from "@varve/proto";
import * as proto from "@varve/proto";
import { atLeast, fromOutcome, fromPartitionId, toBytes, toConfig, toOffset, toOutcome, toPartitionId, toSafeInteger, toTopicId, toUuid } from "../admin/values.ts";
import { type Bounds, type Rpc, rpc, type ValueCodec, withinBound } from "./rpc.ts";

${[...tables, ...sources].join("\n\n")}
`;
}
