// Parses the text of a .proto file. Type names stay as written, for the linker to resolve.

import type { Budget } from "../limits.ts";
import {
  defaultJsonName,
  enumNumberMax,
  fieldNumberMax,
  newEnum,
  newFile,
  newMessage,
  type ProtoEnum,
  type ProtoField,
  type ProtoFile,
  type ProtoMessage,
  type ProtoMethod,
  type ProtoOption,
  type ProtoRange,
  type ProtoScope,
  type ProtoService,
  protoFieldTypes,
} from "./proto-file.ts";
import { Scanner } from "./scanner.ts";
import { fromByteString } from "./text.ts";

const scalars = protoFieldTypes.filter((type) => type !== "message" && type !== "enum" && type !== "group");
const labels = ["optional", "required", "repeated"] as const;

export function parseProtoText(text: string, budget: Budget): ProtoFile {
  return new Parser(text, budget).parse();
}

export function mapEntryName(fieldName: string): string {
  return `${defaultJsonName(`_${fieldName}`)}Entry`;
}

class Parser {
  readonly #in: Scanner;
  readonly #file = newFile("proto2");

  constructor(text: string, budget: Budget) {
    this.#in = new Scanner(text, budget);
  }

  parse(): ProtoFile {
    const [input, file] = [this.#in, this.#file];
    if (input.accept("syntax") || input.accept("edition")) {
      input.expect("=");
      const written = input.string();
      const syntax = (["proto2", "proto3", "2023"] as const).find((known) => known === written);
      file.syntax = syntax ?? input.fail("the syntax must be proto2, proto3 or edition 2023");
    }
    while (input.token !== "") {
      if (input.accept(";") || this.#declaration(file)) continue;
      if (input.accept("service")) file.services.push(this.#service());
      else if (input.accept("package")) {
        if (file.package !== "") input.fail("a file has one package");
        file.package = input.name();
        input.expect(";");
      } else if (input.accept("import")) {
        const modifier = (["public", "weak"] as const).find((word) => input.accept(word));
        file.imports.push({ path: fromByteString(input.string()), modifier });
        input.expect(";");
      } else input.expect("message");
    }
    return file;
  }

  /**
   * Parses a message, enum or extend block, which both files and messages can hold.
   * @returns false if the input has anything else next.
   */
  #declaration(scope: ProtoFile | ProtoMessage): boolean {
    const input = this.#in;
    if (input.accept("message")) scope.messages.push(this.#messageBody(input.identifier()));
    else if (input.accept("enum")) scope.enums.push(this.#enum());
    else if (input.accept("extend")) {
      const extendee = input.name();
      input.block(() => scope.extensions.push({ ...this.#field(scope), extendee }));
    } else return this.#optionStatement(scope.options);
    return true;
  }

  #messageBody(name: string): ProtoMessage {
    const input = this.#in;
    const message = newMessage(name, this.#file.syntax);
    input.block(() => {
      if (this.#declaration(message) || this.#reserved(message, fieldNumberMax)) return;
      if (input.accept("oneof")) this.#oneof(message);
      else if (input.accept("extensions")) {
        this.#ranges(message.extensionRanges, fieldNumberMax);
        this.#trailingOptions();
        input.expect(";");
      } else message.fields.push(this.#field(message));
    });
    // Confluent's Java serializer spells a map out as its entry message.
    const others = message.options.filter(({ name }) => name !== "map_entry");
    message.isMapEntry = message.options.some(
      ({ name, value }) => name === "map_entry" && value.kind === "literal" && value.text === "true",
    );
    return { ...message, options: others };
  }

  #oneof(message: ProtoMessage): void {
    const oneof = { name: this.#in.identifier(), options: [] };
    message.oneofs.push(oneof);
    this.#in.block(() => {
      if (!this.#optionStatement(oneof.options)) message.fields.push({ ...this.#field(message), oneof: oneof.name });
    });
  }

  #field(scope: ProtoScope): ProtoField {
    const input = this.#in;
    const label = labels.find((word) => input.accept(word));
    const written = input.name();
    const entryTypes: string[] = [];
    if (written === "map" && input.accept("<")) {
      entryTypes.push(input.name());
      input.expect(",");
      entryTypes.push(input.name());
      input.expect(">");
    }
    const name = input.identifier();
    input.expect("=");
    const field = { ...newField(name, input.integer(), written), label, options: this.#trailingOptions() };
    if (written === "group" && input.token === "{") {
      scope.messages.push(this.#messageBody(name));
      return { ...field, name: name.toLowerCase(), type: "group", typeName: name };
    }
    input.expect(";");
    if (entryTypes.length === 0) return field;
    const fields = entryTypes.map((type, index) => newField(index === 0 ? "key" : "value", index + 1, type));
    const entry = newMessage(mapEntryName(name), this.#file.syntax);
    scope.messages.push({ ...entry, fields, isMapEntry: true, isImplied: true });
    return { ...field, label: "repeated", typeName: mapEntryName(name) };
  }

  #enum(): ProtoEnum {
    const input = this.#in;
    const type = newEnum(input.identifier(), this.#file.syntax);
    input.block(() => {
      if (this.#optionStatement(type.options) || this.#reserved(type, enumNumberMax)) return;
      const name = input.identifier();
      input.expect("=");
      type.values.push({ name, number: input.integer(), options: this.#trailingOptions() });
      input.expect(";");
    });
    return type;
  }

  #service(): ProtoService {
    const service: ProtoService = { name: this.#in.identifier(), options: [], methods: [] };
    this.#in.block(() => {
      if (!this.#optionStatement(service.options)) service.methods.push(this.#method());
    });
    return service;
  }

  #method(): ProtoMethod {
    const scanner = this.#in;
    const argument = (): [boolean, string] => {
      scanner.expect("(");
      const result: [boolean, string] = [scanner.accept("stream"), scanner.name()];
      scanner.expect(")");
      return result;
    };
    scanner.expect("rpc");
    const name = scanner.identifier();
    const [streamsInput, input] = argument();
    scanner.expect("returns");
    const [streamsOutput, output] = argument();
    const options: ProtoOption[] = [];
    if (!scanner.accept(";")) scanner.block(() => this.#optionStatement(options) || scanner.expect("option"));
    return { name, options, input, output, streamsInput, streamsOutput };
  }

  #reserved(type: ProtoMessage | ProtoEnum, max: number): boolean {
    const input = this.#in;
    if (!input.accept("reserved")) return false;
    if (input.atString || input.atIdentifier) {
      do type.reservedNames.push(input.atString ? fromByteString(input.string()) : input.identifier());
      while (input.accept(","));
    } else this.#ranges(type.reservedRanges, max);
    input.expect(";");
    return true;
  }

  #ranges(ranges: ProtoRange[], max: number): void {
    const input = this.#in;
    do {
      const first = input.integer();
      ranges.push([first, input.accept("to") ? (input.accept("max") ? max : input.integer()) : first]);
    } while (input.accept(","));
  }

  #optionStatement(options: ProtoOption[]): boolean {
    if (!this.#in.accept("option")) return false;
    options.push(this.#in.option());
    this.#in.expect(";");
    return true;
  }

  #trailingOptions(): ProtoOption[] {
    const options: ProtoOption[] = [];
    if (!this.#in.accept("[")) return options;
    do options.push(this.#in.option());
    while (this.#in.accept(","));
    this.#in.expect("]");
    return options;
  }
}

function newField(name: string, number: number, written: string): ProtoField {
  const scalar = scalars.find((type) => type === written);
  const typeName = scalar === undefined ? written : "";
  return {
    name,
    number,
    label: undefined,
    type: scalar ?? "message",
    typeName,
    oneof: undefined,
    extendee: "",
    options: [],
  };
}
