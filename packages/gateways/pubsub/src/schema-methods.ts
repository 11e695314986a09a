// The methods of google.pubsub.v1.SchemaService.

import { invalidArgument } from "./errors.ts";
import { command, method, type UnaryMethod } from "./method.ts";
import { collectionPrefix } from "./names.ts";
import { pageSizeOf } from "./resources/paging.ts";
import { checkOf, encodingOf, parseDefinition, type Revision } from "./resources/schema-revisions.ts";
import { nameRequest } from "./wire/messages.ts";
import type { Encodable } from "./wire/schema.ts";
import * as wire from "./wire/schema-messages.ts";

type View = (typeof wire.schemaViews)[number];

export const schemaMethods: Readonly<Record<string, UnaryMethod>> = {
  CreateSchema: method(wire.createSchemaRequest, wire.schema, async ({ schemas }, call, request) => {
    const name = collectionPrefix(request.parent, "schemas") + request.schemaId;
    return schemaMessage(name, await schemas.create(call, name, parseDefinition(request.schema)));
  }),
  GetSchema: method(wire.getSchemaRequest, wire.schema, async ({ schemas }, call, { name, view }) =>
    schemaMessage(name, await schemas.revision(call, name), viewOf(view, "FULL")),
  ),
  ListSchemas: method(wire.listSchemasRequest, wire.schemaList, async ({ schemas }, call, request) => {
    const view = viewOf(request.view, "BASIC");
    const page = await schemas.list(call, { ...request, prefix: collectionPrefix(request.parent, "schemas") });
    const described = page.entries.map(({ name, revisions }) => schemaMessage(name, revisions[0]!, view));
    return { schemas: described, nextPageToken: page.nextPageToken };
  }),
  ListSchemaRevisions: method(wire.listSchemasRequest, wire.schemaList, async ({ schemas }, call, request) => {
    const { parent: name, pageToken } = request;
    const view = viewOf(request.view, "BASIC");
    const { revisions } = await schemas.get(call, name, "describe");
    const first = pageToken === "" ? 0 : revisions.findIndex(({ id }) => id === pageToken);
    if (first < 0) throw invalidArgument("page_token does not belong to this listing");
    const end = first + pageSizeOf(request.pageSize);
    const described = revisions.slice(first, end).map((one) => schemaMessage(`${name}@${one.id}`, one, view));
    return { schemas: described, nextPageToken: revisions[end]?.id };
  }),
  CommitSchema: method(wire.commitSchemaRequest, wire.schema, async ({ schemas }, call, { name, schema }) =>
    schemaMessage(name, await schemas.commit(call, name, parseDefinition(schema))),
  ),
  RollbackSchema: method(wire.revisionRequest, wire.schema, async ({ schemas }, call, { name, revisionId }) =>
    schemaMessage(name, await schemas.commit(call, name, await schemas.revision(call, `${name}@${revisionId}`))),
  ),
  DeleteSchemaRevision: method(wire.revisionRequest, wire.schema, async ({ schemas }, call, { name, revisionId }) => {
    // Older clients give the revision in a field of its own.
    const [schemaName = "", id = revisionId] = name.split("@");
    return schemaMessage(schemaName, await schemas.deleteRevision(call, schemaName, id));
  }),
  DeleteSchema: command(nameRequest, ({ schemas }, call, { name }) => schemas.delete(call, name)),
  ValidateSchema: command(wire.validateSchemaRequest, async (_services, _call, { schema }) => {
    parseDefinition(schema);
  }),
  ValidateMessage: command(wire.validateMessageRequest, async ({ schemas }, call, { name, schema, ...request }) => {
    const definition = name === "" ? parseDefinition(schema) : await schemas.revision(call, name);
    const problem = checkOf(definition)(request.message, encodingOf(request.encoding));
    if (problem !== undefined) throw invalidArgument(`the message does not fit the schema: ${problem}`);
  }),
};

function viewOf(number: number, fallback: View): View {
  const view = number === 0 ? fallback : wire.schemaViews[number];
  if (view === undefined) throw invalidArgument("view must be BASIC or FULL");
  return view;
}

function schemaMessage(name: string, revision: Revision, view: View = "FULL"): Encodable<typeof wire.schema> {
  return {
    name,
    type: wire.schemaTypes.indexOf(revision.type),
    definition: view === "FULL" ? revision.text : undefined,
    revisionId: revision.id,
    revisionCreateTime: revision.createdAtMs,
  };
}
