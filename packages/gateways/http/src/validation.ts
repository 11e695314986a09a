// Validates requests against their routes' JSON schemas. A schema is compiled on its first use.

import { ClusterError, topicNameProblem } from "@varve/model";
import { type Schema, topicName } from "@varve/rest-api";
import { Ajv, type ValidateFunction } from "ajv";
import type { FastifySchemaCompiler, FastifySchemaValidationError } from "fastify";

/** Marks a body schema that only documents, because the handler parses the body. */
export const documentationOnly = "x-parsed-by-handler";

export function schemaValidator(): FastifySchemaCompiler<Schema> {
  const options = {
    useDefaults: true,
    strict: false,
    validateSchema: false,
    validateFormats: false,
    meta: false,
    verbose: true,
  };
  // A URL holds only text, but a JSON body must have the right types.
  const [forBodies, forUrls] = [new Ajv(options), new Ajv({ ...options, coerceTypes: "array" })];
  return ({ schema, httpPart }) => {
    if (documentationOnly in schema) return () => true;
    let validate: ValidateFunction | undefined;
    return (data) => {
      validate ??= (httpPart === "body" ? forBodies : forUrls).compile(schema);
      return validate(data) || { error: validate.errors as FastifySchemaValidationError[] };
    };
  };
}

export function schemaError(errors: FastifySchemaValidationError[], part: string): ClusterError {
  // Each alternative of an `anyOf` has an error. The deepest is that of the alternative which the caller has meant.
  const depthOf = ({ instancePath }: FastifySchemaValidationError) => instancePath.split("/").length;
  const error = errors.reduce((deepest, each) => (depthOf(each) > depthOf(deepest) ? each : deepest));
  const { instancePath, keyword, message, params, parentSchema, data } = error as FastifySchemaValidationError & {
    readonly parentSchema?: Schema;
    readonly data: unknown;
  };
  const subject = instancePath.slice(1, 100).replaceAll("/", ".") || (part === "body" ? "the body" : "the query");
  const known = Object.keys(parentSchema?.properties ?? {}).join(", ") || "none";
  const problems: Readonly<Record<string, string>> = {
    additionalProperties: `has the unknown field ${JSON.stringify(String(params.additionalProperty).slice(0, 60))}; it takes ${known}`,
    enum: `must be one of ${[params.allowedValues].flat().join(", ")}`,
    ...(params.pattern === topicName.pattern && {
      pattern: `${JSON.stringify(String(data).slice(0, 60))} ${topicNameProblem(String(data))}`,
    }),
  };
  return new ClusterError("INVALID_REQUEST", `${subject} ${problems[keyword] ?? message}`);
}
