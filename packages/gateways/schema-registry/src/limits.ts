// Limits of the registry. Those of one schema are `schemaLimits` in @varve/schemas.

import { catalogEntityLimits } from "@varve/api";

export const subjectBytesMax = 512;
/** The most versions of a subject, including soft-deleted ones. */
export const versionsPerSubjectMax: number = catalogEntityLimits.versionsPerSubject;
/** The most characters of a schema's `metadata` and `ruleSet`. */
export const contractCharactersMax = 65_536;
/**
 * The highest schema id or version. The wire format has four bytes for an id, and Confluent's clients hold
 * versions in an int.
 */
export const numberMax = 2_147_483_647;
/** The largest request body, which leaves space for the escapes in a schema of the largest size. */
export const requestBytesMax = 4_194_304;
/** The most steps for parsing the JSON around a request's schema, which is read outside the parsing queue. */
export const requestStepsMax = 100_000;
/**
 * The time limit of a registry operation. It is longer than the catalog retries, so that the catalog's error is
 * the one reported.
 */
export const operationMsMax = 25_000;
/** The most operations that parse schemas which one user may have in progress on a node. */
export const parsingPerCallerMax = 1_024;
/** The most schema-parsing operations that run at once. Each may hold several schemas with all their references. */
export const parsingAtOnceMax = 8;
/** The heap of the schema texts that a large node keeps in memory. */
export const cachedBytesMax = 33_554_432;
/** The most versions that one write deletes. Each takes up to three of a catalog write's 1,000 changes. */
export const deletionsPerWriteMax = 300;
/** The most characters in the response to `GET /schemas`. */
export const listedCharactersMax = 16_777_216;

/**
 * The highest schema id that a lost registry is assumed to have issued. One that is empty after a promotion or a
 * restore may have been lost whole.
 */
export const lostRegistryIdMax = 100_000_000;
