// grpc-js service definitions for clients built at run time in this repository. Varve's own codecs
// do not use them, since they take 40 ms to build.

import type { PackageDefinition } from "@grpc/proto-loader";

/** The .proto files to load. Together they import all the others. */
const files = [
  "varve/v1/catalog.proto",
  "varve/v1/connections.proto",
  "varve/v1/coordination.proto",
  "varve/v1/data.proto",
  "varve/v1/exchanges.proto",
  "varve/v1/job_coordination.proto",
  "varve/v1/keys.proto",
  "varve/v1/links.proto",
  "varve/v1/records.proto",
  "varve/v1/schedules.proto",
  "varve/v1/schemas.proto",
  "grpc/health/v1/health.proto",
];

/** Definitions of all services and messages in the repository's .proto files, with int64 as numbers. */
export async function loadPackageDefinition(): Promise<PackageDefinition> {
  const { load } = await import("@grpc/proto-loader");
  return load(files, {
    includeDirs: [`${import.meta.dirname}/../../../../proto`],
    longs: Number,
    defaults: true,
    oneofs: true,
  });
}
