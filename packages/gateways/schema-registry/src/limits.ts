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
/**
 * The most parser steps for the JSON around a request's schema. That JSON is parsed at once, without waiting in
 * `ParsingQueue`.
 */
export const requestStepsMax = 100_000;
/**
 * The time limit of a registry operation. It is longer than the key-value store's own retries, so that the store's
 * error is the one reported.
 */
export const operationMsMax = 25_000;
/** The most operations that parse schemas which one user may have in progress on a node. */
export const parsingPerCallerMax = 1_024;
/** The most schema-parsing operations that run at once. Each may hold several schemas with all their references. */
export const parsingAtOnceMax = 8;
/** The size limit, in heap bytes, of a large node's cache of schema texts. */
export const cachedBytesMax = 33_554_432;
/**
 * The most versions that one write deletes. Each takes up to three of the 1,000 changes that a write to the
 * key-value store allows.
 */
export const deletionsPerWriteMax = 300;
/** The most characters in the response to `GET /schemas`. */
export const listedCharactersMax = 16_777_216;

/**
 * The highest schema id that a lost registry is assumed to have issued. A registry that is empty after a mirror's
 * promotion or a restore may have been lost whole, so new ids start above this.
 */
export const lostRegistryIdMax = 100_000_000;
