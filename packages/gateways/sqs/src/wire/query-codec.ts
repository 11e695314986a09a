// AWS's query protocol, which SNS and STS use, and SQS's SDKs from before late 2023: form parameters in, XML out.
// With `sqs.strict`, SQS also responds in JSON, to a client that accepts nothing else.

import type { HttpRequest, HttpResponse } from "@varve/listener";
import { exactTextOf } from "@varve/model";
import { SqsError } from "../errors.ts";
import type { ApiName, Codec, Output } from "./codec.ts";
import { type Parameter, parseForm, splitTarget } from "./form.ts";
import { Input, missing } from "./input.ts";
import { queryJsonOf } from "./query-json.ts";
import { element, membersXml, wrappedMembersXml } from "./xml.ts";

/** A tree of a query's parameters, keyed by the parts of their dotted names. */
interface Branch {
  value?: string;
  readonly children: Map<string, Branch>;
}

/** The query parameters that are lists, whose items are NAME.1, NAME.2 and so on. */
const lists = new Map([
  ["AttributeName", "AttributeNames"],
  ["MessageAttributeName", "MessageAttributeNames"],
  ["MessageSystemAttributeName", "MessageSystemAttributeNames"],
  ["ActionName", "Actions"],
  ["AWSAccountId", "AWSAccountIds"],
  ["TagKey", "TagKeys"],
  ["SendMessageBatchRequestEntry", "Entries"],
  ["DeleteMessageBatchRequestEntry", "Entries"],
  ["ChangeMessageVisibilityBatchRequestEntry", "Entries"],
]);
/** The query parameters that are maps. A map is a list whose items have a Name or Key, and a Value. */
const maps = new Map([
  ["Attribute", "Attributes"],
  ["MessageAttribute", "MessageAttributes"],
  ["MessageSystemAttribute", "MessageSystemAttributes"],
  ["Tag", "Tags"],
]);
/** The most parts of a parameter's dotted name. The deepest, an attribute in an SNS batch, has eight. */
const depthMax = 8;
const namespaces: Readonly<Record<ApiName, string>> = {
  SQS: "http://queue.amazonaws.com/doc/2012-11-05/",
  SNS: "http://sns.amazonaws.com/doc/2010-03-31/",
  STS: "https://sts.amazonaws.com/doc/2011-06-15/",
};
const apisByVersion = new Map<string | undefined, ApiName>([
  ["2012-11-05", "SQS"],
  ["2010-03-31", "SNS"],
  ["2011-06-15", "STS"],
]);
/** Matches the parameters that belong to the protocol or to a signature, and not to an action. */
const commonParameter =
  /^(?:Action|Version|X-Amz-.*|AWSAccessKeyId|Signature(?:Method|Version)?|SecurityToken|Timestamp|Expires)$/;

/** The codec of AWS's query protocol for one request. Its `api` is SQS until `decode` has found another. */
export class QueryCodec implements Codec {
  api: ApiName = "SQS";
  readonly #apiOf: (action: string) => ApiName;
  readonly #offersJson: boolean;
  #isJson = false;

  /**
   * Creates the codec for one request.
   * @param apiOf chooses the service for a request without a known Version.
   */
  constructor(apiOf: (action: string) => ApiName, { offersJson }: { readonly offersJson: boolean }) {
    this.#apiOf = apiOf;
    this.#offersJson = offersJson;
  }

  decode(request: HttpRequest): { readonly action: string; readonly input: Input } {
    const { path, query } = splitTarget(request.target);
    const parameters = [...parseForm(query), ...parseForm(formOf(request))];
    const last = (wanted: string) => parameters.findLast(([name]) => name === wanted)?.[1];
    const action = last("Action");
    if (action === undefined)
      throw new SqsError("MissingAction", "this is an Amazon SQS endpoint, and the request names no Action");
    this.api = apisByVersion.get(last("Version")) ?? this.#apiOf(action);
    // HTTP libraries list JSON among other types by default, and their users parse the XML.
    this.#isJson = this.#offersJson && this.api === "SQS" && request.headers.get("accept") === "application/json";
    const tree = treeOf(parameters.filter(([name]) => !commonParameter.test(name)));
    if (this.api !== "SQS") return { action, input: new Input(wrappedMembersOf(tree), "the request") };
    const members = structureOf(tree);
    // CreateQueue spells its tags in lower case, and old SDKs post to the queue's URL.
    if (action === "CreateQueue" && members.Tags !== undefined)
      [members.tags, members.Tags] = [members.Tags, undefined];
    if (path !== "/") members.QueueUrl ??= path;
    return { action, input: new Input(members, "the request") };
  }

  encode(action: string, output: Output | undefined, requestId: string): HttpResponse {
    if (this.#isJson) {
      const result = { [`${action}Result`]: output && queryJsonOf(output), ResponseMetadata: { RequestId: requestId } };
      return jsonResponse(200, { [`${action}Response`]: result }, requestId);
    }
    const members = output && (this.api === "SQS" ? membersXml(output, action) : wrappedMembersXml(output));
    const result = members === "" ? `<${action}Result/>` : members && `<${action}Result>${members}</${action}Result>`;
    const metadata = `<ResponseMetadata>${element("RequestId", requestId)}</ResponseMetadata>`;
    return this.#response(200, `${action}Response`, (result ?? "") + metadata, requestId);
  }

  encodeError({ status, type, code, fault, message }: SqsError, requestId: string): HttpResponse {
    if (this.#isJson)
      return jsonResponse(
        status,
        { Error: { Code: code, Message: message, Type: fault }, RequestId: requestId },
        requestId,
      );
    const error =
      this.api === "SQS"
        ? { Type: fault, Code: code, Message: message, Detail: "" }
        : { Type: fault, Code: type, Message: message };
    return this.#response(status, "ErrorResponse", membersXml({ Error: error, RequestId: requestId }, ""), requestId);
  }

  #response(status: number, root: string, content: string, requestId: string): HttpResponse {
    return {
      status,
      headers: { "content-type": "text/xml", "x-amzn-requestid": requestId },
      body: `<?xml version="1.0"?><${root} xmlns="${namespaces[this.api]}">${content}</${root}>`,
    };
  }
}

function jsonResponse(status: number, content: Output, requestId: string): HttpResponse {
  const headers = { "content-type": "application/json", "x-amzn-requestid": requestId };
  return { status, headers, body: JSON.stringify(content) };
}

function formOf({ method, headers, body }: HttpRequest): string {
  if (method !== "POST" && method !== "GET") throw new SqsError("InvalidAction", "SQS takes only POST and GET");
  // Here a GET has effects, and a browser sends one for any page's image without saying whose it is.
  if (method === "GET" && headers.get("user-agent")?.startsWith("Mozilla/"))
    throw new SqsError("AccessDenied", "this is an Amazon SQS endpoint, which browsers may not use");
  const text = exactTextOf(body);
  if (text === undefined) throw new SqsError("MalformedQueryString", "the request body is not UTF-8");
  return text;
}

function treeOf(parameters: readonly Parameter[]): Branch {
  const root: Branch = { children: new Map() };
  for (const [name, value] of parameters) {
    let branch = root;
    for (const part of name.split(".", depthMax)) {
      const child = branch.children.get(part) ?? { children: new Map() };
      branch.children.set(part, child);
      branch = child;
    }
    branch.value = value;
  }
  return root;
}

function structureOf({ children }: Branch): Record<string, unknown> {
  return Object.fromEntries(
    Array.from(children, ([name, child]) => {
      const [list, map] = [lists.get(name), maps.get(name)];
      if (list !== undefined) return [list, itemsOf(child).map(contentOf)];
      if (map !== undefined) return [map, Object.fromEntries(itemsOf(child).map((item) => entryOf(name, item)))];
      return [name, contentOf(child)];
    }),
  );
}

const contentOf = (branch: Branch): unknown => branch.value ?? structureOf(branch);

/**
 * Returns the items of a list parameter. A single item may lack its number, and an empty list is its name without
 * a value.
 */
function itemsOf(branch: Branch): Branch[] {
  const numbered = [...branch.children].filter(([part]) => /^\d+$/.test(part));
  if (numbered.length === 0) return branch.value === "" ? [] : [branch];
  return numbered.sort(([one], [other]) => Number(one) - Number(other)).map(([, item]) => item);
}

function entryOf(map: string, { children }: Branch): [string, unknown] {
  const key = (children.get("Name") ?? children.get("Key"))?.value;
  if (key === undefined) throw missing(`${map}.N.${map === "Tag" ? "Key" : "Name"}`);
  const value = children.get("Value");
  return [key, value === undefined ? "" : contentOf(value)];
}

const wrappedMembersOf = ({ children }: Branch): Record<string, unknown> =>
  Object.fromEntries(Array.from(children, ([name, child]) => [name, wrappedContentOf(name, child)]));

/** Reads a parameter of a service other than SQS, where a list's items are NAME.member.N, and a map's NAME.entry.N. */
function wrappedContentOf(name: string, branch: Branch): unknown {
  const [list, map] = [branch.children.get("member"), branch.children.get("entry")];
  if (list !== undefined) return itemsOf(list).map((item) => wrappedContentOf(name, item));
  if (map === undefined) return branch.value ?? wrappedMembersOf(branch);
  return Object.fromEntries(
    itemsOf(map).map((item) => {
      const { key, Name = key, value = "", Value = value } = wrappedMembersOf(item);
      if (typeof Name !== "string") throw missing(`${name}.entry.N.key`);
      return [Name, Value];
    }),
  );
}
