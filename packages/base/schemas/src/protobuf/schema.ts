// Reads a Protobuf schema from text or from a base64 descriptor, and writes its descriptor.

import type { SchemaDependency } from "@varve/api";
import { latin1OfBase64, toBase64 } from "@varve/model";
import { Budget } from "../limits.ts";
import { fileOfDescriptorTree } from "./from-descriptor.ts";
import { Linker, type ProtoPool } from "./link.ts";
import { parseProtoText } from "./parse.ts";
import { printProto } from "./print.ts";
import type { ProtoFile, ProtoSchema } from "./proto-file.ts";
import { descriptorTreeOf } from "./to-descriptor.ts";
import { TreeCodec } from "./tree-codec.ts";

const fileDescriptor = "google.protobuf.FileDescriptorProto";

export interface LinkedProto extends ProtoSchema {
  /** The import paths that could be resolved, through a schema reference or a built-in file. */
  readonly paths: ReadonlySet<string>;
}

/** Returns a Protobuf schema as .proto text. That is `source` itself, unless it is a base64 descriptor. */
export function protoTextOf(source: string, dependencies: readonly SchemaDependency[], budget: Budget): string {
  // No .proto file is valid base64: it has a brace or a semicolon.
  if (!/^[A-Za-z\d+/]+={0,2}$/.test(source) || source.length % 4 !== 0) return source;
  const bytes = latin1OfBase64(source);
  const linker = linkerOf(dependencies, budget);
  const decode = (): ProtoFile => {
    const file = fileOfDescriptorTree(codecOf(linker, budget).decode(bytes, fileDescriptor));
    linker.link(file);
    return file;
  };
  // Options can be decoded only once their extensions are known, and the file itself may declare or import those.
  const first = decode();
  return printProto(linker.extensions.size === 0 ? first : decode(), budget);
}

/**
 * Rewrites spelled-out map entries as `map<K, V>`. With `normalize`, Confluent's Java serializer sends such entries,
 * and leaves them out of its message indexes. A descriptor stays as it is, since its senders count them regardless.
 */
export function foldMaps(source: string, dependencies: readonly SchemaDependency[]): string {
  if (!/\bmap_entry\s*=/.test(source)) return source;
  const budget = new Budget();
  return printProto(linkProto(source, dependencies, budget).file, budget, true);
}

export function linkProto(text: string, dependencies: readonly SchemaDependency[], budget: Budget): LinkedProto {
  const linker = linkerOf(dependencies, budget);
  const file = parseProtoText(text, budget);
  linker.link(file);
  return { file, types: linker.types, extensions: linker.extensions, paths: linker.paths };
}

/**
 * The schema as a base64 FileDescriptorProto. It lacks comments, options that no file declares, and missing imports.
 * @param name the file's name; Confluent's clients expect "default" or a reference's name.
 */
export function descriptorOf(schema: LinkedProto, name = "default"): string {
  const file = { ...schema.file, imports: schema.file.imports.filter(({ path }) => schema.paths.has(path)) };
  return toBase64(codecOf(schema, new Budget()).encode(descriptorTreeOf(file, name), fileDescriptor));
}

function linkerOf(dependencies: readonly SchemaDependency[], budget: Budget): Linker {
  const linker = new Linker(budget);
  for (const { name, text } of dependencies) {
    linker.link(parseProtoText(text, budget));
    linker.paths.add(name);
  }
  return linker;
}

/**
 * Creates the codec for FileDescriptorProtos. It uses the built-in descriptor types, even if a schema brings its
 * own descriptor.proto.
 */
function codecOf(pool: ProtoPool, budget: Budget): TreeCodec {
  const builtin = new Linker(budget);
  builtin.addBuiltins(["google/protobuf/descriptor.proto"]);
  return new TreeCodec({ types: new Map([...pool.types, ...builtin.types]), extensions: pool.extensions }, budget);
}
