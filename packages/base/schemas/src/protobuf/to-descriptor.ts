// Turns a linked file into the tree of a FileDescriptorProto.

import {
  defaultJsonName,
  type ProtoEnum,
  type ProtoField,
  type ProtoFile,
  type ProtoMessage,
  type ProtoOption,
  type ProtoRange,
  type ProtoValue,
  protoFieldTypes,
} from "./proto-file.ts";
import { escapeBytes, toByteString } from "./text.ts";

export const edition2023 = 1_000;

type Item = string | number | boolean | undefined | ProtoValue;
type Tree = ProtoValue & { readonly kind: "message" };

/** Builds a descriptor message from an object's members, omitting undefined and false. An array is a repeated field. */
function tree(members: Readonly<Record<string, Item | readonly Item[]>>): Tree {
  const entries: ProtoOption[] = [];
  for (const [name, items] of Object.entries(members)) {
    for (const item of (Array.isArray(items) ? items : [items]) as readonly Item[]) {
      if (typeof item === "string") entries.push({ name, value: { kind: "string", bytes: toByteString(item) } });
      else if (typeof item === "object") entries.push({ name, value: item });
      else if (item !== undefined && item !== false)
        entries.push({ name, value: { kind: "literal", text: `${item}` } });
    }
  }
  return { kind: "message", entries };
}

function optionsOf(entries: readonly ProtoOption[]): Tree | undefined {
  return entries.length === 0 ? undefined : { kind: "message", entries };
}

export function descriptorTreeOf(file: ProtoFile, name: string): readonly ProtoOption[] {
  const indexesOf = (wanted: string): number[] =>
    file.imports.flatMap(({ modifier }, index) => (modifier === wanted ? [index] : []));
  return tree({
    name,
    package: file.package || undefined,
    dependency: file.imports.map(({ path }) => path),
    message_type: file.messages.map(messageTree),
    enum_type: file.enums.map(enumTree),
    service: file.services.map(({ name, methods, options }) =>
      tree({
        name,
        method: methods.map((method) =>
          tree({
            name: method.name,
            input_type: `.${method.input}`,
            output_type: `.${method.output}`,
            options: optionsOf(method.options),
            client_streaming: method.streamsInput,
            server_streaming: method.streamsOutput,
          }),
        ),
        options: optionsOf(options),
      }),
    ),
    extension: file.extensions.map((field) => fieldTree(field, file.syntax, undefined)),
    options: optionsOf(file.options),
    public_dependency: indexesOf("public"),
    weak_dependency: indexesOf("weak"),
    syntax: { proto2: undefined, proto3: "proto3", 2023: "editions" }[file.syntax],
    edition: file.syntax === "2023" && edition2023,
  }).entries;
}

function messageTree(message: ProtoMessage): Tree {
  const oneofs = [...message.oneofs];
  const indexes = new Map(oneofs.map(({ name }, index) => [name, index]));
  const taken = new Set([...oneofs, ...message.fields].map(({ name }) => name));
  const fields = message.fields.map((field) => {
    if (!isProto3Optional(field, message.syntax))
      return fieldTree(field, message.syntax, indexes.get(field.oneof ?? ""));
    // A proto3 optional field is the only member of a synthetic oneof.
    let name = field.name.startsWith("_") ? field.name : `_${field.name}`;
    while (taken.has(name)) name = `X${name}`;
    taken.add(name);
    return fieldTree(field, message.syntax, oneofs.push({ name, options: [] }) - 1);
  });
  const halfOpen = ([start, last]: ProtoRange): Tree => tree({ start, end: last + 1 });
  return tree({
    name: message.name,
    field: fields,
    nested_type: message.messages.map(messageTree),
    enum_type: message.enums.map(enumTree),
    extension_range: message.extensionRanges.map(halfOpen),
    extension: message.extensions.map((field) => fieldTree(field, message.syntax, undefined)),
    options: optionsOf([...message.options, ...tree({ map_entry: message.isMapEntry }).entries]),
    oneof_decl: oneofs.map(({ name, options }) => tree({ name, options: optionsOf(options) })),
    reserved_range: message.reservedRanges.map(halfOpen),
    reserved_name: message.reservedNames,
  });
}

function isProto3Optional(field: ProtoField, syntax: ProtoFile["syntax"]): boolean {
  return syntax === "proto3" && field.label === "optional";
}

function fieldTree(field: ProtoField, syntax: ProtoFile["syntax"], oneofIndex: number | undefined): Tree {
  const option = (wanted: string) => field.options.find(({ name }) => name === wanted)?.value;
  const fallback = option("default");
  const isBytes = fallback?.kind === "string" && field.type === "bytes";
  return tree({
    name: field.name,
    extendee: field.extendee !== "" && `.${field.extendee}`,
    number: field.number,
    label: { optional: 1, required: 2, repeated: 3 }[field.label ?? "optional"],
    type: protoFieldTypes.indexOf(field.type) + 1,
    type_name: field.typeName !== "" && `.${field.typeName}`,
    default_value: fallback?.kind === "literal" ? fallback.text : isBytes ? escapeBytes(fallback.bytes) : fallback,
    options: optionsOf(field.options.filter(({ name }) => name !== "default" && name !== "json_name")),
    oneof_index: oneofIndex,
    json_name: option("json_name") ?? defaultJsonName(field.name),
    proto3_optional: isProto3Optional(field, syntax),
  });
}

function enumTree(type: ProtoEnum): Tree {
  return tree({
    name: type.name,
    value: type.values.map(({ name, number, options }) => tree({ name, number, options: optionsOf(options) })),
    options: optionsOf(type.options),
    reserved_range: type.reservedRanges.map(([start, end]) => tree({ start, end })),
    reserved_name: type.reservedNames,
  });
}
