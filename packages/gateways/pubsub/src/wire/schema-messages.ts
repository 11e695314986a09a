// The messages of google.pubsub.v1.SchemaService.

export const schema = {
  name: [1, "string"],
  type: [2, "int"],
  definition: [3, "string"],
  revisionId: [4, "string"],
  revisionCreateTime: [6, "time"],
} as const;
export const createSchemaRequest = {
  parent: [1, "string"],
  schema: [2, schema as typeof schema],
  schemaId: [3, "string"],
} as const;
export const getSchemaRequest = { name: [1, "string"], view: [2, "int"] } as const;
/** The schema of a request that lists a project's schemas or a schema's revisions, as `parent` says. */
export const listSchemasRequest = {
  parent: [1, "string"],
  view: [2, "int"],
  pageSize: [3, "int"],
  pageToken: [4, "string"],
} as const;
export const schemaList = { schemas: [1, [schema as typeof schema]], nextPageToken: [2, "string"] } as const;
export const commitSchemaRequest = { name: [1, "string"], schema: [2, schema as typeof schema] } as const;
export const revisionRequest = { name: [1, "string"], revisionId: [2, "string"] } as const;
export const validateSchemaRequest = { parent: [1, "string"], schema: [2, schema as typeof schema] } as const;
export const validateMessageRequest = {
  parent: [1, "string"],
  name: [2, "string"],
  schema: [3, schema as typeof schema],
  message: [4, "bytes"],
  encoding: [5, "int"],
} as const;

/** The names of each enum's values, by number. */
export const schemaTypes = ["TYPE_UNSPECIFIED", "PROTOCOL_BUFFER", "AVRO"] as const;
export const schemaViews = ["SCHEMA_VIEW_UNSPECIFIED", "BASIC", "FULL"] as const;
export const encodings = ["ENCODING_UNSPECIFIED", "JSON", "BINARY"] as const;
