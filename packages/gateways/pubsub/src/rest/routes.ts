// Finds the method that an HTTP request stands for. Source: the REST reference of Pub/Sub v1.

import { invalidArgument, quoted, StatusError } from "../errors.ts";
import type { UnaryMethod } from "../method.ts";
import { methodsByName } from "../methods.ts";

/**
 * Maps a REST route to gRPC: the method; the request's field that gets the resource's name; and the field that the
 * body is, unless it is the whole request.
 */
type Route = readonly [method: string, nameField: string, bodyField?: string];

export interface Found {
  readonly name: string;
  readonly method: UnaryMethod;
  /** Builds the gRPC request by adding the resource name from the URL's path to the JSON body. */
  requestOf(body: object): Record<string, unknown>;
}

const iamRoutes = (collection: string): Record<string, Route> => ({
  [`GET ${collection}/*:getIamPolicy`]: ["GetIamPolicy", "resource"],
  [`POST ${collection}/*:setIamPolicy`]: ["SetIamPolicy", "resource"],
  [`POST ${collection}/*:testIamPermissions`]: ["TestIamPermissions", "resource"],
});

/** The REST routes, by HTTP method and the path after /v1/projects/PROJECT/. */
export const routes: ReadonlyMap<string, Route> = new Map(
  Object.entries<Route>({
    "GET topics": ["ListTopics", "parent"],
    "PUT topics/*": ["CreateTopic", "name"],
    "GET topics/*": ["GetTopic", "name"],
    "PATCH topics/*": ["UpdateTopic", "topic.name"],
    "DELETE topics/*": ["DeleteTopic", "name"],
    "POST topics/*:publish": ["Publish", "topic"],
    "GET topics/*/subscriptions": ["ListTopicSubscriptions", "parent"],
    "GET topics/*/snapshots": ["ListTopicSnapshots", "parent"],
    "GET subscriptions": ["ListSubscriptions", "parent"],
    "PUT subscriptions/*": ["CreateSubscription", "name"],
    "GET subscriptions/*": ["GetSubscription", "name"],
    "PATCH subscriptions/*": ["UpdateSubscription", "subscription.name"],
    "DELETE subscriptions/*": ["DeleteSubscription", "name"],
    "POST subscriptions/*:pull": ["Pull", "subscription"],
    "POST subscriptions/*:acknowledge": ["Acknowledge", "subscription"],
    "POST subscriptions/*:modifyAckDeadline": ["ModifyAckDeadline", "subscription"],
    "POST subscriptions/*:modifyPushConfig": ["ModifyPushConfig", "subscription"],
    "POST subscriptions/*:seek": ["Seek", "subscription"],
    "POST subscriptions/*:detach": ["DetachSubscription", "name"],
    "GET snapshots": ["ListSnapshots", "parent"],
    "PUT snapshots/*": ["CreateSnapshot", "name"],
    "GET snapshots/*": ["GetSnapshot", "name"],
    "PATCH snapshots/*": ["UpdateSnapshot", "snapshot.name"],
    "DELETE snapshots/*": ["DeleteSnapshot", "name"],
    "GET schemas": ["ListSchemas", "parent"],
    "POST schemas": ["CreateSchema", "parent", "schema"],
    "POST schemas:validate": ["ValidateSchema", "parent"],
    "POST schemas:validateMessage": ["ValidateMessage", "parent"],
    "GET schemas/*": ["GetSchema", "name"],
    "DELETE schemas/*": ["DeleteSchema", "name"],
    "GET schemas/*:listRevisions": ["ListSchemaRevisions", "parent"],
    "POST schemas/*:commit": ["CommitSchema", "name"],
    "POST schemas/*:rollback": ["RollbackSchema", "name"],
    "DELETE schemas/*:deleteRevision": ["DeleteSchemaRevision", "name"],
    ...Object.assign({}, ...["topics", "subscriptions", "snapshots", "schemas"].map(iamRoutes)),
  }),
);

/**
 * Finds the route of a REST request.
 * @param segments of the path, decoded.
 * @throws {StatusError} NOT_FOUND
 */
export function findRoute(httpMethod: string, segments: readonly string[]): Found {
  // A project's name may have a colon, but the last segment has one only before a verb.
  const [last = "", ...verb] = (segments.at(-1) ?? "").split(":");
  const [version, root, project, collection, id, ...below] = [...segments.slice(0, -1), last];
  const pattern = [[collection, ...(id === undefined ? [] : ["*"]), ...below].join("/"), ...verb].join(":");
  const route = version === "v1" && root === "projects" ? routes.get(`${httpMethod} ${pattern}`) : undefined;
  if (route === undefined)
    throw new StatusError("NOT_FOUND", `Pub/Sub has no method ${httpMethod} ${quoted(`/${segments.join("/")}`)}`);
  const [name, nameField, bodyField] = route;
  const resource = id === undefined ? `projects/${project}` : `projects/${project}/${collection}/${id}`;
  return {
    name,
    method: methodsByName.get(name)!,
    requestOf: (body) => withField(bodyField === undefined ? body : { [bodyField]: body }, nameField, resource),
  };
}

/**
 * Copies a request with one field set.
 * @param path a field, or a field of a field.
 */
export function withField(request: object, path: string, value: string): Record<string, unknown> {
  const [field = "", inner, ...deeper] = path.split(".");
  if (inner === undefined) return { ...request, [field]: value };
  const current = (request as Record<string, unknown>)[field] ?? {};
  if (deeper.length > 0 || typeof current !== "object" || Array.isArray(current))
    throw invalidArgument(`${quoted(path)} is not a field of an object`);
  return { ...request, [field]: { ...current, [inner]: value } };
}
