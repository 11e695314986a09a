// Limits of the registry. Those of one schema are `schemaLimits` in @varve/schemas.

import { catalogEntityLimits } from "@varve/api";

export const subjectBytesMax = 512;
/** Including soft-deleted ones. */
export const versionsPerSubjectMax: number = catalogEntityLimits.versionsPerSubject;
/** Of a schema's `metadata` and `ruleSet`. */
export const contractCharactersMax = 65_536;
/** The wire format has four bytes for an id, and Confluent's clients hold versions in an int. */
export const numberMax = 2_147_483_647;
/** Leaves room for the escapes in a schema of the largest size. */
export const requestBytesMax = 4_194_304;
/** For the JSON around the schema, which is read outside the parsing queue. */
export const requestStepsMax = 100_000;
/** Longer than the catalog retries, so that its error is the one reported. */
export const operationMsMax = 25_000;
/** Operations that parse schemas, in progress on one node for one user. */
export const parsingPerCallerMax = 1_024;
/** Those of them that run at once. Each may hold several schemas with all their references. */
export const parsingAtOnceMax = 8;
/** The heap of the schema texts that a large node keeps in memory. */
export const cachedBytesMax = 33_554_432;
/** A version takes up to three of a catalog write's 1,000 changes. */
export const deletionsPerWriteMax = 300;
/** Of the response to `GET /schemas`. */
export const listedCharactersMax = 16_777_216;

/** A registry that is empty after a promotion or a restore may have been lost whole, with ids up to this one. */
export const lostRegistryIdMax = 100_000_000;
