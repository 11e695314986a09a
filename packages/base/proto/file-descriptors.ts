// Compiles .proto files to FileDescriptorProtos with their comments, as protoc would, for server
// reflection. protobufjs's own `toDescriptor` merges the files of a package and drops the comments.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import descriptors from "protobufjs/ext/descriptor/index.js";
import protobuf from "protobufjs/index.js";
import type { ReflectedFile } from "./src/reflected-files.ts";

/** The field numbers in descriptor.proto by which a comment is located. */
const inFile = { messages: 4, enums: 5, services: 6 };
const inMessage = { fields: 2, messages: 3, enums: 4, oneofs: 8 };
const membersField = 2;

type Path = readonly number[];

/** @param names paths below `directory`, which must include all that they import. */
export function compileFiles(directory: string, names: readonly string[]): readonly ReflectedFile[] {
  const root = new protobuf.Root();
  const compiled = new Set<protobuf.ReflectionObject>();
  const parsed = names.map((name) => {
    const source = readFileSync(join(directory, name), "utf8");
    const { package: packageName, imports = [] } = protobuf.parse(source, root, {
      keepCase: true,
      alternateCommentMode: true,
    });
    const declared = (root.lookup(packageName!) as protobuf.Namespace).nestedArray.filter(
      (element) => !compiled.has(element),
    );
    for (const element of declared) compiled.add(element);
    return { name, packageName, imports, declared };
  });
  root.resolveAll();
  return parsed.map(({ name, packageName, imports, declared }) => {
    const compiler = new FileCompiler();
    const file = descriptors.FileDescriptorProto.fromObject({
      name,
      package: packageName,
      dependency: imports,
      syntax: "proto3",
      messageType: only(declared, protobuf.Type).map((type, at) => compiler.message(type, [inFile.messages, at])),
      enumType: only(declared, protobuf.Enum).map((type, at) => compiler.enumeration(type, [inFile.enums, at])),
      service: only(declared, protobuf.Service).map((service, at) => compiler.service(service, [inFile.services, at])),
      sourceCodeInfo: { location: compiler.locations },
    });
    const descriptor = Buffer.from(descriptors.FileDescriptorProto.encode(file).finish()).toString("base64");
    const services = only(declared, protobuf.Service).map(({ fullName }) => fullName.slice(1));
    return { name, imports, services, symbols: compiler.symbols, descriptor };
  });
}

function only<Element>(elements: readonly unknown[], kind: new (...args: never[]) => Element): Element[] {
  return elements.filter((element): element is Element => element instanceof kind);
}

class FileCompiler {
  readonly locations: object[] = [];
  readonly symbols: string[] = [];

  service(service: protobuf.Service, path: Path): object {
    this.#declare(service, path);
    const method = service.methodsArray.map((one, at) => {
      this.#declare(one, [...path, membersField, at]);
      const types = { inputType: one.resolvedRequestType!.fullName, outputType: one.resolvedResponseType!.fullName };
      return { name: one.name, ...types, clientStreaming: one.requestStream, serverStreaming: one.responseStream };
    });
    return { name: service.name, method };
  }

  enumeration(type: protobuf.Enum, path: Path): object {
    this.#declare(type, path);
    const value = Object.entries(type.values).map(([name, number], at) => {
      this.#comment(type.comments[name], [...path, membersField, at]);
      return { name, number };
    });
    return { name: type.name, value };
  }

  message(type: protobuf.Type, path: Path): object {
    this.#declare(type, path);
    // Each `optional` field has a oneof of its own, which must follow the declared ones.
    const oneofs = type.oneofsArray.toSorted(
      (one, other) => Number(isOptional(one.fieldsArray[0]!)) - Number(isOptional(other.fieldsArray[0]!)),
    );
    for (const [at, oneof] of oneofs.entries()) this.#comment(oneof.comment, [...path, inMessage.oneofs, at]);
    const nestedType = only(type.nestedArray, protobuf.Type).map((nested, at) =>
      this.message(nested, [...path, inMessage.messages, at]),
    );
    const field = type.fieldsArray.map((one, at) => {
      this.#comment(one.comment, [...path, inMessage.fields, at]);
      const described = fieldOf(one.name, one.id, one.resolvedType ?? one.type);
      if (!(one instanceof protobuf.MapField)) {
        const oneofIndex = one.partOf === null ? undefined : oneofs.indexOf(one.partOf);
        return {
          ...described,
          ...(one.repeated && { label: "LABEL_REPEATED" }),
          oneofIndex,
          proto3Optional: isOptional(one) || undefined,
        };
      }
      const name = `${camelCase(`_${one.name}`)}Entry`;
      const pair = [fieldOf("key", 1, one.keyType), fieldOf("value", 2, one.resolvedType ?? one.type)];
      nestedType.push({ name, field: pair, options: { mapEntry: true } });
      return { ...described, label: "LABEL_REPEATED", type: "TYPE_MESSAGE", typeName: `${type.fullName}.${name}` };
    });
    const enumType = only(type.nestedArray, protobuf.Enum).map((nested, at) =>
      this.enumeration(nested, [...path, inMessage.enums, at]),
    );
    return { name: type.name, field, nestedType, enumType, oneofDecl: oneofs.map(({ name }) => ({ name })) };
  }

  #declare(element: protobuf.ReflectionObject, path: Path): void {
    this.symbols.push(element.fullName.slice(1));
    this.#comment(element.comment, path);
  }

  #comment(comment: string | null | undefined, path: Path): void {
    if (comment)
      this.locations.push({ path, span: [0, 0, 0], leadingComments: `${comment.replaceAll(/^(?=.)/gm, " ")}\n` });
  }
}

function fieldOf(name: string, number: number, type: string | protobuf.Type | protobuf.Enum): object {
  const common = { name, number, jsonName: camelCase(name), label: "LABEL_OPTIONAL" };
  if (typeof type === "string") return { ...common, type: `TYPE_${type.toUpperCase()}` };
  return { ...common, type: type instanceof protobuf.Enum ? "TYPE_ENUM" : "TYPE_MESSAGE", typeName: type.fullName };
}

function isOptional(field: protobuf.Field): boolean {
  return field.options?.proto3_optional === true;
}

function camelCase(name: string): string {
  return name.replaceAll(/_(.)/g, (_, letter: string) => letter.toUpperCase());
}
