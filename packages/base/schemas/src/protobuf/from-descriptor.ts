// Turns the tree of a FileDescriptorProto into a file that is ready to link.

import { brief, invalidSchema } from "../limits.ts";
import {
  defaultJsonName,
  newEnum,
  newMessage,
  type ProtoEnum,
  type ProtoField,
  type ProtoFile,
  type ProtoMessage,
  type ProtoOption,
  type ProtoRange,
  type ProtoValue,
  protoFieldTypes,
} from "./proto-file.ts";
import { fromByteString, unescapeBytes } from "./text.ts";
import { edition2023 } from "./to-descriptor.ts";

type Syntax = ProtoFile["syntax"];

/** Gives typed access to the fields of one message in a decoded FileDescriptorProto. */
class Node {
  readonly entries: readonly ProtoOption[];

  constructor(entries: readonly ProtoOption[]) {
    this.entries = entries;
  }

  values(wanted: string): ProtoValue[] {
    return this.entries.filter(({ name }) => name === wanted).map(({ value }) => value);
  }

  children(name: string): Node[] {
    return this.values(name).map((value) => new Node(value.kind === "message" ? value.entries : []));
  }

  texts(name: string): string[] {
    return this.values(name).map((value) =>
      value.kind === "string" ? fromByteString(value.bytes) : value.kind === "literal" ? value.text : "",
    );
  }

  text(name: string): string {
    return this.texts(name).at(-1) ?? "";
  }

  /**
   * Reads a text field that must match `pattern`. It is later printed without quotes, so it must be a single token
   * or a dotted name.
   */
  word(key: string, pattern: RegExp): string {
    const text = this.text(key);
    if (!pattern.test(text)) throw invalidSchema(`the descriptor has an invalid ${key}: "${brief(text)}"`);
    return text;
  }

  dotted(key: string): string {
    return this.word(key, /^[\w.]*$/);
  }

  get name(): string {
    return this.word("name", /^[A-Za-z_]\w*$/);
  }

  get options(): ProtoOption[] {
    return this.children("options").flatMap(({ entries }) => entries);
  }

  ranges(name: string, endOffset: number): ProtoRange[] {
    return this.children(name).map((range) => [Number(range.text("start")), Number(range.text("end")) + endOffset]);
  }
}

export function fileOfDescriptorTree(entries: readonly ProtoOption[]): ProtoFile {
  const node = new Node(entries);
  const written = node.word("syntax", /^(|proto2|proto3|editions)$/);
  if (written === "editions") node.word("edition", new RegExp(`^${edition2023}$`));
  const syntax = written === "editions" ? "2023" : written === "proto3" ? written : "proto2";
  const [publics, weaks] = [new Set(node.texts("public_dependency")), new Set(node.texts("weak_dependency"))];
  return {
    syntax,
    package: node.dotted("package"),
    imports: node.texts("dependency").map((path, index) => ({
      path,
      modifier: publics.has(`${index}`) ? "public" : weaks.has(`${index}`) ? "weak" : undefined,
    })),
    options: node.options,
    messages: node.children("message_type").map((child) => messageOf(child, syntax)),
    enums: node.children("enum_type").map((child) => enumOf(child, syntax)),
    extensions: node.children("extension").map((child) => fieldOf(child, syntax, [])),
    services: node.children("service").map((service) => ({
      name: service.name,
      options: service.options,
      methods: service.children("method").map((method) => ({
        name: method.name,
        options: method.options,
        input: method.dotted("input_type"),
        output: method.dotted("output_type"),
        streamsInput: method.text("client_streaming") === "true",
        streamsOutput: method.text("server_streaming") === "true",
      })),
    })),
  };
}

function messageOf(node: Node, syntax: Syntax): ProtoMessage {
  const oneofs = node.children("oneof_decl").map(({ name, options }) => ({ name, options }));
  const fields = node.children("field").map((child) => fieldOf(child, syntax, oneofs));
  const usedOneofs = new Set(fields.map(({ oneof }) => oneof));
  return {
    ...newMessage(node.name, syntax),
    fields,
    oneofs: oneofs.filter(({ name }) => usedOneofs.has(name)),
    messages: node.children("nested_type").map((child) => messageOf(child, syntax)),
    enums: node.children("enum_type").map((child) => enumOf(child, syntax)),
    extensions: node.children("extension").map((child) => fieldOf(child, syntax, [])),
    extensionRanges: node.ranges("extension_range", -1),
    reservedRanges: node.ranges("reserved_range", -1),
    reservedNames: node.texts("reserved_name"),
    options: node.options.filter(({ name }) => name !== "map_entry"),
    isMapEntry: new Node(node.options).text("map_entry") === "true",
  };
}

function fieldOf(node: Node, syntax: Syntax, oneofs: readonly { name: string }[]): ProtoField {
  const { name, options } = node;
  const typeName = node.dotted("type_name");
  const type = protoFieldTypes[Number(node.text("type")) - 1] ?? "message";
  if (["message", "enum", "group"].includes(type) === (typeName === ""))
    throw invalidSchema(`the descriptor gives ${brief(name)} an invalid type`);
  const isProto3Optional = node.text("proto3_optional") === "true";
  const oneof = isProto3Optional ? undefined : oneofs[Number.parseInt(node.text("oneof_index"), 10)]?.name;
  const singular = isProto3Optional || (syntax === "proto2" && oneof === undefined) ? "optional" : undefined;
  const label = node.text("label") === "3" ? "repeated" : node.text("label") === "2" ? "required" : singular;
  const [fallback] = node.values("default_value");
  if (fallback !== undefined) {
    const value: ProtoValue =
      type === "string"
        ? fallback
        : type === "bytes"
          ? { kind: "string", bytes: unescapeBytes(node.text("default_value")) }
          : { kind: "literal", text: node.word("default_value", /^[-+\w.]+$/) };
    options.push({ name: "default", value });
  }
  const [jsonName] = node.values("json_name");
  if (jsonName !== undefined && node.text("json_name") !== defaultJsonName(name))
    options.push({ name: "json_name", value: jsonName });
  const [number, extendee] = [Number(node.text("number")), node.dotted("extendee")];
  return { name, options, number, label, type, typeName, oneof, extendee };
}

function enumOf(node: Node, syntax: Syntax): ProtoEnum {
  return {
    ...newEnum(node.name, syntax),
    options: node.options,
    values: node
      .children("value")
      .map((value) => ({ name: value.name, number: Number(value.text("number")), options: value.options })),
    reservedRanges: node.ranges("reserved_range", 0),
    reservedNames: node.texts("reserved_name"),
  };
}
