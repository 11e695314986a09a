// Resolves the type names of .proto files, and checks their names and numbers.

import { type Budget, brief, invalidSchema, schemaLimits } from "../limits.ts";
import { builtinFile } from "./builtins.ts";
import { parseProtoText } from "./parse.ts";
import {
  fieldNumberMax,
  type ProtoEnum,
  type ProtoField,
  type ProtoFile,
  type ProtoMessage,
  type ProtoOption,
  type ProtoSchema,
} from "./proto-file.ts";

export type ProtoPool = Omit<ProtoSchema, "file">;

/** Resolves type names in .proto files, one file after another. Each file sees the types of all earlier ones. */
export class Linker implements ProtoPool {
  readonly types: Map<string, ProtoMessage | ProtoEnum> = new Map();
  readonly extensions: Map<string, ProtoField> = new Map();
  /** The import paths of the .proto files that have been linked. */
  readonly paths: Set<string> = new Set();
  readonly #budget: Budget;
  #hint = "";

  constructor(budget: Budget) {
    this.#budget = budget;
  }

  /** Links the built-in files among `paths` that no reference has replaced. */
  addBuiltins(paths: readonly string[]): void {
    for (const path of paths) {
      const text = this.paths.has(path) ? undefined : builtinFile(path);
      if (text === undefined) continue;
      this.paths.add(path);
      this.link(parseProtoText(text, this.#budget));
    }
  }

  /**
   * Resolves a .proto file's type names, in place. As in Confluent's registry, a missing import is an error only
   * if a type needs it.
   */
  link(file: ProtoFile): void {
    const imports = file.imports.map(({ path }) => path);
    this.addBuiltins(imports);
    const missing = imports.find((path) => !this.paths.has(path));
    this.#hint = missing === undefined ? "" : `; the import ${brief(missing)} needs a reference`;
    if (file.package.startsWith(".")) fail(file.package, "a package cannot start with a dot");
    this.#declare(file, file.package);
    this.#resolveScope(file, file.package);
    for (const service of file.services) {
      this.#resolveOptions([service, ...service.methods], file.package);
      for (const method of service.methods) {
        method.input = this.#typeOf(method.input, file.package, method.name).fullName;
        method.output = this.#typeOf(method.output, file.package, method.name).fullName;
      }
    }
  }

  #declare(scope: ProtoFile | ProtoMessage, prefix: string): void {
    const fields = "fields" in scope ? [...scope.fields, ...scope.oneofs] : scope.services;
    const names = [...scope.messages, ...scope.enums, ...scope.extensions, ...fields].map(({ name }) => name);
    checkDistinct(names, prefix, "the name");
    for (const field of scope.extensions) this.extensions.set(this.#join(prefix, field.name), field);
    for (const type of [...scope.messages, ...scope.enums]) {
      type.fullName = this.#join(prefix, type.name);
      if (type.fullName.length > schemaLimits.nameCharactersMax) fail(type.fullName, "the name is too long");
      this.#budget.spend(40);
      this.types.set(type.fullName, type);
      if (type.kind === "message") this.#declare(type, type.fullName);
      this.#checkNumbers(type);
    }
  }

  #resolveScope(scope: ProtoFile | ProtoMessage, prefix: string): void {
    const [fields, oneofs] = "fields" in scope ? [scope.fields, scope.oneofs] : [[], []];
    for (const field of [...fields, ...scope.extensions]) this.#resolveField(field, prefix, scope.syntax);
    const values = scope.enums.flatMap((type) => type.values);
    this.#resolveOptions([scope, ...fields, ...oneofs, ...scope.extensions, ...scope.enums, ...values], prefix);
    for (const message of scope.messages) this.#resolveScope(message, message.fullName);
  }

  #resolveField(field: ProtoField, scope: string, syntax: ProtoFile["syntax"]): void {
    const path = this.#join(scope, field.name);
    const { number, label } = field;
    if (number < 1 || number > fieldNumberMax || (number >= 19_000 && number <= 19_999))
      fail(path, `${number} is not a valid field number`);
    if (label === "required" && syntax !== "proto2") fail(path, "only proto2 has required fields");
    if (label !== undefined && field.oneof !== undefined) fail(path, "a member of a oneof cannot have a label");
    if (field.extendee !== "") field.extendee = this.#typeOf(field.extendee, scope, path).fullName;
    if (field.typeName === "") return;
    const type = this.#typeOf(field.typeName, scope, path);
    field.typeName = type.fullName;
    if (field.type !== "group" || type.kind === "enum") field.type = type.kind;
  }

  /** Rewrites the names of custom options to their extensions' full names. An unknown one stays as written. */
  #resolveOptions(declarations: readonly { options: ProtoOption[] }[], scope: string): void {
    for (const declaration of declarations) {
      declaration.options = declaration.options.map((option) => {
        if (!option.name.startsWith("(")) return option;
        const written = option.name.slice(1, -1);
        return { ...option, name: `(${this.#lookUp(written, scope, this.extensions) ?? written})` };
      });
    }
  }

  #typeOf(name: string, scope: string, path: string): ProtoMessage | ProtoEnum {
    const type = this.types.get(this.#lookUp(name, scope, this.types) ?? "");
    return type ?? fail(path, `type ${brief(name)} is not defined${this.#hint}`);
  }

  /** Resolves a Protobuf name to its full name, searching from the innermost scope outwards. */
  #lookUp(name: string, innermost: string, known: ReadonlyMap<string, unknown>): string | undefined {
    if (name.startsWith(".")) return known.has(name.slice(1)) ? name.slice(1) : undefined;
    for (let scope = innermost; ; scope = scope.slice(0, Math.max(0, scope.lastIndexOf(".")))) {
      const candidate = this.#join(scope, name);
      if (known.has(candidate)) return candidate;
      if (scope === "") return undefined;
    }
  }

  #checkNumbers(type: ProtoMessage | ProtoEnum): void {
    const members = type.kind === "message" ? type.fields : type.values;
    const numbers = members.map(({ number }) => number);
    const reservedNames = new Set(type.reservedNames);
    const ranges = [...type.reservedRanges, ...(type.kind === "message" ? type.extensionRanges : [])];
    this.#budget.spend((members.length * ranges.length) / 8);
    const outside = [...numbers, ...ranges.flat()].find((number) => number !== (number | 0));
    if (outside !== undefined) fail(type.fullName, `the number ${outside} is out of range`);
    for (const { name, number } of members) {
      if (reservedNames.has(name) || ranges.some(([first, last]) => number >= first && number <= last))
        fail(`${type.fullName}.${name}`, "its name or number is reserved");
    }
    if (type.kind === "message") {
      checkDistinct(numbers, type.fullName, "field number");
      if (type.isMapEntry && numbers.join() !== "1,2") fail(type.fullName, "a map entry needs the fields 1 and 2");
      return;
    }
    if (members.length === 0) fail(type.fullName, "an enum needs a value");
    checkDistinct(
      members.map(({ name }) => name),
      type.fullName,
      "the value",
    );
  }

  #join(scope: string, name: string): string {
    this.#budget.spend(2 + ((scope.length + name.length) >> 4));
    return scope === "" ? name : `${scope}.${name}`;
  }
}

function checkDistinct(items: readonly (string | number)[], path: string, what: string): void {
  const seen = new Set<string | number>();
  for (const item of items) {
    if (seen.has(item)) fail(path || "the file", `${what} ${brief(String(item))} appears twice`);
    seen.add(item);
  }
}

function fail(path: string, problem: string): never {
  throw invalidSchema(`${brief(path)}: ${problem}`);
}
