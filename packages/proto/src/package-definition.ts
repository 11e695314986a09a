// grpc-js service definitions for generic tools and clients built at run time. Varve's own codecs
// do not use them, since they take 40 ms to build.

import type { PackageDefinition } from "@grpc/proto-loader";

/** Definitions of all services and messages, with int64 as numbers. */
export async function loadPackageDefinition(): Promise<PackageDefinition> {
  const [{ fromJSON }, { descriptor }] = await Promise.all([import("@grpc/proto-loader"), import("./descriptor.gen.ts")]);
  return fromJSON(descriptor, { longs: Number, defaults: true, oneofs: true });
}
