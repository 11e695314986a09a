// The normal form of a linked file: one text for a .proto file and its descriptor, in any order of fields or options.

import type { ProtoPool } from "./link.ts";
import {
  defaultJsonName,
  indexedMessages,
  type ProtoEnum,
  type ProtoField,
  type ProtoFile,
  type ProtoMessage,
  type ProtoOption,
} from "./proto-file.ts";

export function protoNormalForm(file: ProtoFile, { extensions }: ProtoPool): string {
  /**
   * Normalizes options: sorts them by name, and merges `a.b = 1` with `a.c = 2`. The sort is stable, so a repeated
   * field keeps its order.
   */
  const options = (entries: readonly ProtoOption[]): unknown =>
    sortedBy([...Map.groupBy(entries, ({ name }) => name)], ([name]) => name).map(([name, group]) => {
      const isRepeated = extensions.get(name.slice(1, -1))?.label === "repeated";
      const values = group.map(({ value }) => value);
      if (isRepeated || !values.every((value) => value.kind === "message")) return [name, values];
      return [
        name,
        sortedBy(
          values.flatMap((value) => value.entries),
          (entry) => entry.name,
        ),
      ];
    });
  const field = (it: ProtoField): unknown => {
    const written = it.options.filter(
      ({ name, value }) => name !== "json_name" || value.kind !== "string" || value.bytes !== defaultJsonName(it.name),
    );
    const label = it.label === "optional" && file.syntax === "proto2" ? undefined : it.label;
    return [it.number, it.name, label, it.type, it.typeName, it.oneof, it.extendee, options(written)];
  };
  const header = (type: ProtoMessage | ProtoEnum): unknown => [
    type.name,
    sortedBy(type.reservedRanges, ([first]) => first),
    type.reservedNames.toSorted(),
  ];
  const scope = (it: ProtoFile | ProtoMessage): unknown => [
    options(it.options),
    // Records name a message by its index. A map's entry has no such use.
    sortedBy(withIndexes(it), ([, { name }]) => name).map(([index, type]) => [
      type.isMapEntry ? -1 : index,
      header(type),
      sortedBy(type.fields, ({ number }) => number).map(field),
      sortedBy(type.oneofs, ({ name }) => name).map((oneof) => [oneof.name, options(oneof.options)]),
      sortedBy(type.extensionRanges, ([first]) => first),
      scope(type),
    ]),
    sortedBy(it.enums, ({ name }) => name).map((type) => [
      header(type),
      options(type.options),
      type.values.map((value) => [value.name, value.number, options(value.options)]),
    ]),
    sortedBy(it.extensions, ({ name }) => name).map(field),
  ];
  const services = file.services.map((service) => [
    service.name,
    options(service.options),
    service.methods.map((it) => [it.name, it.input, it.output, it.streamsInput, it.streamsOutput, options(it.options)]),
  ]);
  const imports = sortedBy(file.imports, ({ path }) => path).map(({ path, modifier }) => [path, modifier]);
  return JSON.stringify([file.syntax, file.package, imports, scope(file), services]);
}

function withIndexes(scope: ProtoFile | ProtoMessage): (readonly [number, ProtoMessage])[] {
  const implied = scope.messages.filter(({ isImplied }) => isImplied);
  return [...[...indexedMessages(scope), ...implied].entries()];
}

function sortedBy<Item>(items: readonly Item[], keyOf: (item: Item) => string | number): Item[] {
  return items.toSorted((left, right) => (keyOf(left) < keyOf(right) ? -1 : keyOf(left) > keyOf(right) ? 1 : 0));
}
