// gRPC server reflection. Versions v1 and v1alpha have the same messages.
// Source: grpc/reflection/v1/reflection.proto in github.com/grpc/grpc-proto.

import { ClusterError } from "@varve/model";
import type { ReflectedFile } from "@varve/proto";
import { statusNumbers } from "@varve/runtime";
import { WireReader } from "@varve/transport-grpc";
import protobuf from "protobufjs/minimal.js";
import { reflectionRequestBytesMax } from "./limits.ts";
import { lengthTag, varintTag } from "./tags.ts";

const requestTags = {
  fileByFilename: lengthTag(3),
  fileContainingSymbol: lengthTag(4),
  fileContainingExtension: lengthTag(5),
  allExtensionNumbersOfType: lengthTag(6),
  listServices: lengthTag(7),
};
const responseTags = {
  originalRequest: lengthTag(2),
  fileDescriptors: lengthTag(4),
  extensionNumbers: lengthTag(5),
  services: lengthTag(6),
  error: lengthTag(7),
};

export class Reflection {
  readonly #byName: ReadonlyMap<string, ReflectedFile>;
  readonly #bySymbol: ReadonlyMap<string, ReflectedFile>;

  constructor(files: readonly ReflectedFile[]) {
    this.#byName = new Map(files.map((file) => [file.name, file]));
    this.#bySymbol = new Map(files.flatMap((file) => file.symbols.map((symbol) => [symbol, file])));
  }

  /**
   * Handles one request of gRPC server reflection.
   * @param request a ServerReflectionRequest.
   * @returns a ServerReflectionResponse.
   * @throws {ClusterError} INVALID_REQUEST
   */
  respond(request: Uint8Array): Uint8Array {
    const { tag, name } = decodeRequest(request);
    const writer = protobuf.Writer.create().uint32(responseTags.originalRequest).bytes(request);
    const file = tag === requestTags.fileByFilename ? this.#byName.get(name) : this.#fileContaining(name);
    if (tag === requestTags.listServices) {
      writer.uint32(responseTags.services).fork();
      const services = [...this.#byName.values()].flatMap((one) => one.services);
      for (const service of services) writer.uint32(lengthTag(1)).fork().uint32(lengthTag(1)).string(service).ldelim();
    } else if (file === undefined || tag === requestTags.fileContainingExtension) {
      const message =
        tag === requestTags.fileContainingExtension
          ? "no message has extensions"
          : `${JSON.stringify(name)} is not known`;
      writer
        .uint32(responseTags.error)
        .fork()
        .uint32(varintTag(1))
        .int32(statusNumbers.NOT_FOUND)
        .uint32(lengthTag(2))
        .string(message);
    } else if (tag === requestTags.allExtensionNumbersOfType) {
      writer.uint32(responseTags.extensionNumbers).fork().uint32(lengthTag(1)).string(name);
    } else {
      writer.uint32(responseTags.fileDescriptors).fork();
      // `bytes` decodes a string as base64.
      for (const { descriptor } of this.#withImports(file)) writer.uint32(lengthTag(1)).bytes(descriptor);
    }
    return writer.ldelim().finish();
  }

  /** Finds the proto file that defines a symbol. A field is found by its message. */
  #fileContaining(symbol: string): ReflectedFile | undefined {
    const parent = this.#bySymbol.get(symbol.slice(0, symbol.lastIndexOf(".")));
    return this.#bySymbol.get(symbol) ?? parent;
  }

  #withImports(file: ReflectedFile): ReadonlySet<ReflectedFile> {
    const files = new Set([file]);
    for (const { imports } of files) for (const name of imports) files.add(this.#byName.get(name)!);
    return files;
  }
}

function decodeRequest(message: Uint8Array): { readonly tag: number; readonly name: string } {
  if (message.length > reflectionRequestBytesMax) {
    throw new ClusterError(
      "INVALID_REQUEST",
      `the request has ${message.length} bytes, the limit is ${reflectionRequestBytesMax}`,
    );
  }
  const reader = new WireReader(message);
  let request: { readonly tag: number; readonly name: string } | undefined;
  while (reader.more) {
    const tag = reader.tag();
    if (Object.values(requestTags).includes(tag)) request = { tag, name: reader.text() };
    else reader.skip(tag);
  }
  if (request === undefined) throw new ClusterError("INVALID_REQUEST", "the reflection request asks for nothing");
  return request;
}
