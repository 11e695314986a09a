// Prints a linked file as .proto text that parses to the same descriptor.

import type { Budget } from "../limits.ts";
import { mapEntryName } from "./parse.ts";
import {
  enumNumberMax,
  fieldNumberMax,
  type ProtoEnum,
  type ProtoField,
  type ProtoFile,
  type ProtoMessage,
  type ProtoOption,
  type ProtoRange,
  type ProtoValue,
} from "./proto-file.ts";
import { quote, toByteString } from "./text.ts";

/**
 * Prints a linked file as .proto text.
 * @param foldsMaps prints every map as `map<K, V>`, even where that lowers the indexes of later messages.
 */
export function printProto(file: ProtoFile, budget: Budget, foldsMaps = false): string {
  return new Printer(budget, foldsMaps).print(file);
}

/** A scope's nested messages that are still to print. Those of maps and groups are printed as their fields. */
interface Nested {
  readonly messages: readonly ProtoMessage[];
  readonly indexOfInline: ReadonlyMap<ProtoField, number>;
  readonly inline: ReadonlySet<number>;
  next: number;
}

class Printer {
  readonly #budget: Budget;
  readonly #foldsMaps: boolean;
  #text = "";
  #indent = "";

  constructor(budget: Budget, foldsMaps: boolean) {
    this.#budget = budget;
    this.#foldsMaps = foldsMaps;
  }

  print(file: ProtoFile): string {
    this.#line(`${file.syntax === "2023" ? "edition" : "syntax"} = "${file.syntax}";`);
    if (file.package !== "") this.#line(`package ${file.package};`);
    if (file.imports.length > 0) this.#line("");
    for (const { path, modifier } of file.imports)
      this.#line(`import ${modifier === undefined ? "" : `${modifier} `}${quote(toByteString(path))};`);
    if (file.options.length > 0) this.#line("");
    this.#scope(file);
    for (const service of file.services) {
      this.#block(`service ${service.name}`, service.options, () => {
        for (const { name, input, output, streamsInput, streamsOutput, options } of service.methods) {
          const head = `rpc ${name} (${streamsInput ? "stream " : ""}.${input})`;
          this.#block(`${head} returns (${streamsOutput ? "stream " : ""}.${output})`, options, () => {});
        }
      });
    }
    return this.#text;
  }

  #scope(scope: ProtoFile | ProtoMessage): void {
    const nested = nestedOf(scope, this.#foldsMaps);
    for (const option of scope.options) this.#line(`option ${optionText(option)};`);
    if ("fields" in scope) this.#fields(scope, nested);
    for (const field of scope.extensions) {
      this.#messagesBefore(field, nested);
      this.#block(`extend .${field.extendee}`, [], () => this.#field(field, nested));
    }
    this.#messagesUntil(nested.messages.length, nested);
    for (const type of scope.enums) this.#enum(type);
  }

  #fields(message: ProtoMessage, nested: Nested): void {
    if (message.isMapEntry) this.#line("option map_entry = true;");
    this.#reserved(message, fieldNumberMax);
    const oneofs = new Map(message.oneofs.map((oneof) => [oneof.name, oneof]));
    for (const [key, fields] of Map.groupBy(message.fields, (field) => oneofs.get(field.oneof ?? "") ?? field)) {
      this.#messagesBefore(fields[0] as ProtoField, nested);
      const printAll = (): void => {
        for (const field of fields) this.#field(field, nested);
      };
      if ("number" in key) printAll();
      else this.#block(`oneof ${key.name}`, key.options, printAll);
    }
    for (const range of message.extensionRanges) this.#line(`extensions ${rangeText(range, fieldNumberMax)};`);
  }

  #field(field: ProtoField, nested: Nested): void {
    const inline = nested.messages[nested.indexOfInline.get(field) ?? -1];
    const label = field.label === undefined ? "" : `${field.label} `;
    const tail = `= ${field.number}${trailingOptions(field.options)}`;
    if (inline === undefined) this.#line(`${label}${typeText(field)} ${field.name} ${tail};`);
    else if (inline.isMapEntry) this.#line(`map<${inline.fields.map(typeText).join(", ")}> ${field.name} ${tail};`);
    else this.#block(`${label}group ${inline.name} ${tail}`, [], () => this.#scope(inline));
  }

  /**
   * Prints the nested messages that precede a map or group field's own message, so that every message keeps its
   * index.
   */
  #messagesBefore(field: ProtoField, nested: Nested): void {
    this.#messagesUntil(nested.indexOfInline.get(field) ?? 0, nested);
  }

  #messagesUntil(end: number, nested: Nested): void {
    for (; nested.next < end; nested.next++) {
      const message = nested.messages[nested.next] as ProtoMessage;
      if (!nested.inline.has(nested.next)) this.#block(`message ${message.name}`, [], () => this.#scope(message));
    }
  }

  #enum(type: ProtoEnum): void {
    this.#block(`enum ${type.name}`, type.options, () => {
      this.#reserved(type, enumNumberMax);
      for (const { name, number, options } of type.values)
        this.#line(`${name} = ${number}${trailingOptions(options)};`);
    });
  }

  #reserved(type: ProtoMessage | ProtoEnum, max: number): void {
    for (const range of type.reservedRanges) this.#line(`reserved ${rangeText(range, max)};`);
    for (const name of type.reservedNames)
      this.#line(`reserved ${type.syntax === "2023" && /^\w+$/.test(name) ? name : quote(toByteString(name))};`);
  }

  #block(head: string, options: readonly ProtoOption[], body: () => void): void {
    const outer = this.#indent;
    if (outer === "") this.#line("");
    this.#line(`${head} {`);
    this.#indent += "  ";
    for (const option of options) this.#line(`option ${optionText(option)};`);
    body();
    this.#indent = outer;
    this.#line("}");
  }

  #line(line: string): void {
    this.#budget.spend((this.#indent.length + line.length) >> 2);
    this.#text += `${this.#indent}${line}\n`;
  }
}

function nestedOf(scope: ProtoFile | ProtoMessage, foldsMaps: boolean): Nested {
  const { messages } = scope;
  const firstFoldable = foldsMaps ? 0 : messages.findLastIndex(({ isMapEntry }) => !isMapEntry) + 1;
  const indexes = new Map(messages.map(({ fullName }, index) => [fullName, index]));
  const indexOfInline = new Map<ProtoField, number>();
  const inline = new Set<number>();
  for (const field of [...("fields" in scope ? scope.fields : []), ...scope.extensions]) {
    const index = indexes.get(field.typeName) ?? -1;
    const message = messages[index];
    if (message === undefined || inline.has(index)) continue;
    const isMap = message.isMapEntry && field.label === "repeated" && message.name === mapEntryName(field.name);
    if (isMap ? index < firstFoldable : field.type !== "group" || message.isMapEntry) continue;
    indexOfInline.set(field, index);
    inline.add(index);
  }
  return { messages, indexOfInline, inline, next: 0 };
}

function typeText({ type, typeName }: ProtoField): string {
  return typeName === "" ? type : `.${typeName}`;
}

function rangeText([first, last]: ProtoRange, max: number): string {
  return first === last ? `${first}` : `${first} to ${last === max ? "max" : last}`;
}

function trailingOptions(options: readonly ProtoOption[]): string {
  return options.length === 0 ? "" : ` [${options.map(optionText).join(", ")}]`;
}

function optionText({ name, value }: ProtoOption): string {
  return `${name} = ${valueText(value)}`;
}

function valueText(value: ProtoValue): string {
  if (value.kind !== "message") return value.kind === "literal" ? value.text : quote(value.bytes);
  const entries = value.entries.map(
    (entry) => `${entry.name.replace(/^\((.*)\)$/, "[$1]")}: ${valueText(entry.value)}`,
  );
  return `{ ${entries.join(", ")} }`;
}
