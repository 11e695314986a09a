// The routes under /subjects, /schemas and /compatibility.

import {
  type RegisteredSchema,
  type ResolvedSchema,
  SchemaError,
  schemaFormats,
  type VersionedSchema,
  type VersionSummary,
} from "@varve/api";
import { RestError } from "@varve/listener";
import { describeIncompatibility } from "@varve/schemas";
import { listedCharactersMax } from "../limits.ts";
import { type RestRequest, versionOf } from "./request.ts";
import { type Call, RawText, type Routes } from "./route.ts";

export const schemaRoutes: Routes = {
  "GET /subjects": async ({ api, request, signal }) => {
    const subjects = await api.listSubjects(listQueryOf(request), signal);
    const selected = subjects.filter(({ versions }) => versions === 0 || !request.flag("deletedOnly"));
    return request.page(selected).map(({ subject }) => subject);
  },
  "GET /subjects/*/versions": async ({ api, request, signal }, subject) => {
    const versions = await api.listVersions({ ...listQueryOf(request), subject }, signal);
    const selected = versions.filter(({ isDeleted }) => isDeleted || !request.flag("deletedOnly"));
    return request.page(selected).map(({ version }) => version);
  },
  "GET /subjects/*/versions/*": async (call, subject, version) => versionJson(await getVersion(call, subject, version)),
  "GET /subjects/*/versions/*/schema": async (call, subject, version) =>
    new RawText((await getVersion(call, subject, version)).text),
  "GET /subjects/*/versions/*/referencedby": async ({ api, request, signal }, subject, version) =>
    request.page(await api.listReferrers({ subject, version: versionOf(version) }, signal)),
  "POST /subjects/*/versions": async (call, subject) => {
    const { api, request, signal } = call;
    const [id, version] = [request.optionalNumber("id"), request.optionalNumber("version")];
    return versionJson(
      await formatted(call, await api.register({ subject, schema: request.schema, id, version }, signal)),
    );
  },
  "POST /subjects/*": async (call, subject) => {
    const { api, request, signal } = call;
    const query = { subject, schema: request.schema, includeDeleted: request.flag("deleted") };
    return versionJson(await formatted(call, await api.lookUp(query, signal)));
  },
  "DELETE /subjects/*": ({ api, request, signal }, subject) =>
    api.delete({ subject, permanent: request.flag("permanent") }, signal),
  "DELETE /subjects/*/versions/*": async ({ api, request, signal }, subject, version) =>
    (await api.delete({ subject, version: versionOf(version), permanent: request.flag("permanent") }, signal))[0],

  "GET /schemas": listSchemas,
  "GET /schemas/types": () => schemaFormats,
  "GET /schemas/ids/*": async (call, id) => schemaJson(await getSchema(call, id)),
  "GET /schemas/ids/*/schema": async (call, id) => new RawText((await getSchema(call, id)).text),
  "GET /schemas/ids/*/subjects": async (call, id) =>
    call.request.page([...new Set((await listUses(call, id)).map(({ subject }) => subject))]),
  "GET /schemas/ids/*/versions": async (call, id) =>
    call.request.page(await listUses(call, id)).map(({ subject, version }) => ({ subject, version })),

  "POST /compatibility/subjects/*/versions": (call, subject) => checkCompatibility(call, subject, undefined),
  "POST /compatibility/subjects/*/versions/*": (call, subject, version) =>
    checkCompatibility(call, subject, versionOf(version)),
};

function listQueryOf(request: RestRequest): { prefix: string | undefined; includeDeleted: boolean } {
  // ":*:" selects all contexts, and ":.:" the default one, which is the only one here.
  const prefix = request.text("subjectPrefix")?.replace(/^:[*.]:/, "");
  return { prefix, includeDeleted: request.flag("deleted") || request.flag("deletedOnly") };
}

function idOf(segment: string): number {
  if (/^\d{1,10}$/.test(segment)) return Number(segment);
  throw new SchemaError("schemaNotFound", "A schema id is a number.");
}

async function getSchema(call: Call, id: string): Promise<ResolvedSchema> {
  return formatted(call, await call.api.getSchema(idOf(id), call.signal));
}

async function getVersion(call: Call, subject: string, version: string): Promise<VersionedSchema> {
  const query = { subject, version: versionOf(version), includeDeleted: call.request.flag("deleted") };
  return formatted(call, await call.api.getVersion(query, call.signal));
}

async function formatted<Schema extends ResolvedSchema>(
  { api, request, signal }: Call,
  schema: Schema,
): Promise<Schema> {
  if (schema.format !== "PROTOBUF" || request.text("format") !== "serialized") return schema;
  return { ...schema, text: await api.serialize(schema, signal) };
}

async function listUses({ api, request, signal }: Call, id: string): Promise<VersionSummary[]> {
  return (await api.listUses(idOf(id), signal)).filter(({ isDeleted }) => !isDeleted || request.flag("deleted"));
}

async function listSchemas({ api, request, signal }: Call): Promise<object[]> {
  const all = await api.listAllVersions(listQueryOf(request), signal);
  const selected = all.filter(({ subject }, at) => !request.flag("latestOnly") || all[at + 1]?.subject !== subject);
  const listed: object[] = [];
  let characters = 0;
  for (const { subject, version } of request.page(selected)) {
    const schema = await api.getVersion({ subject, version, includeDeleted: true }, signal).catch((error) => {
      // It was deleted permanently since the listing.
      if (!(error instanceof SchemaError)) throw error;
    });
    if (schema === undefined) continue;
    const json = { ...versionJson(schema), deleted: schema.isDeleted || undefined };
    characters += JSON.stringify(json).length;
    if (characters > listedCharactersMax)
      throw new RestError(422, `Only ${listed.length} of these schemas fit in one response; set offset and limit.`);
    listed.push(json);
  }
  return listed;
}

async function checkCompatibility(
  { api, request, signal }: Call,
  subject: string,
  version: number | "latest" | undefined,
): Promise<object> {
  const found = await api.checkCompatibility({ subject, schema: request.schema, version }, signal).catch((error) => {
    // Build tools check the first schema of a subject against "latest".
    if (version === "latest" && error instanceof SchemaError && error.reason === "subjectNotFound") return [];
    throw error;
  });
  const messages = request.flag("verbose") ? found.map(describeIncompatibility) : undefined;
  return { is_compatible: found.length === 0, messages };
}

function schemaJson({ format, text, references, contractJson }: RegisteredSchema): object {
  return {
    schemaType: format,
    references: references.length > 0 ? references : undefined,
    ...(JSON.parse(contractJson ?? "{}") as object),
    schema: text,
  };
}

function versionJson(schema: VersionedSchema): object {
  return { subject: schema.subject, version: schema.version, id: schema.id, ...schemaJson(schema) };
}
