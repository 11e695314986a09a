// The names of `@varve/client/tooling` at the root: most were released here, and the packed subpath re-exports all from here.

import * as tooling from "./tooling.ts";

/** @deprecated Import it from "@varve/client/tooling". */
export const healthProblems: typeof tooling.healthProblems = tooling.healthProblems;
/** @deprecated Import it from "@varve/client/tooling". */
export const healthWarnings: typeof tooling.healthWarnings = tooling.healthWarnings;
/** @deprecated Import it from "@varve/client/tooling". */
export const heldPartitionNotes: typeof tooling.heldPartitionNotes = tooling.heldPartitionNotes;
/** @deprecated Import it from "@varve/client/tooling". */
export const assignmentText: typeof tooling.assignmentText = tooling.assignmentText;
/** @deprecated Import it from "@varve/client/tooling". */
export const rebalanceNotes: typeof tooling.rebalanceNotes = tooling.rebalanceNotes;
/** @deprecated Import it from "@varve/client/tooling". */
export const connectBounds: typeof tooling.connectBounds = tooling.connectBounds;
/** @deprecated Import it from "@varve/client/tooling". */
export const consumerBounds: typeof tooling.consumerBounds = tooling.consumerBounds;
/** @deprecated Import it from "@varve/client/tooling". */
export const groupBounds: typeof tooling.groupBounds = tooling.groupBounds;
/** @deprecated Import it from "@varve/client/tooling". */
export const producerBounds: typeof tooling.producerBounds = tooling.producerBounds;
/** @deprecated Import it from "@varve/client/tooling". */
export const retryBounds: typeof tooling.retryBounds = tooling.retryBounds;
/** @deprecated Import it from "@varve/client/tooling". */
export const runBounds: typeof tooling.runBounds = tooling.runBounds;
/** @deprecated Import it from "@varve/client/tooling". */
export const requestBounds: typeof tooling.requestBounds = tooling.requestBounds;
/** @deprecated Import it from "@varve/client/tooling". */
export const workBounds: typeof tooling.workBounds = tooling.workBounds;
/** @deprecated Import it from "@varve/client/tooling". */
export const forEachDecoded: typeof tooling.forEachDecoded = tooling.forEachDecoded;
/** @deprecated Import it from "@varve/client/tooling". */
export const decodedJson: typeof tooling.decodedJson = tooling.decodedJson;
/** @deprecated Import it from "@varve/client/tooling". */
export const decodedSize: typeof tooling.decodedSize = tooling.decodedSize;
/** @deprecated Import it from "@varve/client/tooling". */
export const SchemaCache: typeof tooling.SchemaCache = tooling.SchemaCache;
/** @deprecated Import it from "@varve/client/tooling". */
export const schemaCacheLimits: typeof tooling.schemaCacheLimits = tooling.schemaCacheLimits;
/** @deprecated Import it from "@varve/client/tooling". */
export const parseSchemaSelector: typeof tooling.parseSchemaSelector = tooling.parseSchemaSelector;
/** @deprecated Import it from "@varve/client/tooling". */
export const createEncoder: typeof tooling.createEncoder = tooling.createEncoder;
/** @deprecated Import it from "@varve/client/tooling". */
export const pipelineBounds: typeof tooling.pipelineBounds = tooling.pipelineBounds;
/** @deprecated Import it from "@varve/client/tooling". */
export const transactionBounds: typeof tooling.transactionBounds = tooling.transactionBounds;
/** @deprecated Import it from "@varve/client/tooling". */
export const resolveLogPlace: typeof tooling.resolveLogPlace = tooling.resolveLogPlace;
/** @deprecated Import it from "@varve/client/tooling". */
export type SchemaCache = tooling.SchemaCache;
/** @deprecated Import it from "@varve/client/tooling". */
export const epochMargin: typeof tooling.epochMargin = tooling.epochMargin;
/** @deprecated Import it from "@varve/client/tooling". */
export const successorEpochMin: typeof tooling.successorEpochMin = tooling.successorEpochMin;
/** @deprecated Import it from "@varve/client/tooling". */
export const isSplitFrom: typeof tooling.isSplitFrom = tooling.isSplitFrom;
