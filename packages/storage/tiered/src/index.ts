// Tiered storage: a partition's older segments in an object store.

export { type ArchiveOptions, BucketArchive } from "./archive/bucket-archive.ts";
export { corruptObject, EnvelopeReader, EnvelopeWriter } from "./archive/envelope.ts";
export { Layout } from "./archive/layout.ts";
export { decodeManifest, encodeManifest } from "./archive/manifest-codec.ts";
export { type ArchivePorts, type Patience, StoreClient, type StoreClientOptions } from "./archive/store-client.ts";
export { surveyBucket } from "./bucket-survey.ts";
export { ClaimedManifest } from "./claimed-manifest.ts";
export * from "./cleanup.ts";
export * from "./continuity.ts";
export * from "./contract.ts";
export { Inventory } from "./inventory.ts";
export { rebuildManifest } from "./lost-manifest.ts";
export { bytesOf, emptyManifest, indexAfter, liveSegments, type Manifest, withStart } from "./manifest.ts";
export { manifestTable } from "./manifest-records.ts";
export * from "./missing-segments.ts";
export * from "./newer-bucket.ts";
export * from "./restore/restorer.ts";
export * from "./retention.ts";
export type { Tier } from "./tier.ts";
export * from "./tiered-history.ts";
export * from "./topic-deletion.ts";
export * from "./upload.ts";
