// The definition of a mirror, as the metadata stores it, and the node setting that limits its sources.

import { hostOf } from "../address.ts";
import { ClusterError } from "../errors.ts";
import { userNameProblem, userOf } from "../security/principal.ts";
import { topicNameProblem } from "../topic-name.ts";
import { topicPatternProblem } from "../topic-pattern.ts";
import { defaults, parseValue, type Table } from "./property.ts";

export const mirrorHostsTable = {
  "mirror.allowed.hosts": {
    type: "list",
    default: [],
    restart: true,
    about:
      "The brokers that mirrors may copy from, and their OAuth token endpoints, each as HOST, HOST:PORT or *.DOMAIN. Empty disables mirrors. Give all nodes the same list.",
  },
} as const;
mirrorHostsTable satisfies Table;

export const mirrorsMax = 32;
/** The most characters in one setting of a mirror. It is enough for a bundle of certificates. */
export const mirrorValueLengthMax = 65_536;
const addressesMax = 100;

/** The settings of a mirror that the user gives to `varve mirror create`. docs/formats/metadata.md describes each key. */
interface Given {
  readonly from: string;
  readonly topics: string;
  readonly acls: boolean;
  readonly schemas: boolean;
  readonly discard: boolean;
  readonly "replication.factor": number;
  readonly tls: boolean;
  readonly "tls.ca": string;
  readonly "tls.cert": string;
  readonly "tls.key": string;
  readonly "tls.server.name": string;
  readonly "sasl.mechanism": (typeof mechanisms)[number];
  readonly "sasl.username": string;
  readonly "sasl.password": string;
  readonly "oauth.token.url": string;
  readonly "oauth.client.id": string;
  readonly "oauth.client.secret": string;
  readonly "oauth.scope": string;
  readonly "oauth.audience": string;
  readonly "oauth.ca": string;
  readonly "oauth.extensions": string;
  readonly principals: string;
}

/** A mirror's settings as the metadata stores them: the user's, plus those that the cluster adds. */
interface Stored extends Given {
  readonly id: string;
  readonly revision: number;
  readonly "source.cluster.id": string;
  readonly promoting: boolean;
  readonly paused: boolean;
}

export type MirrorKey = keyof Given;

const text = { type: "text", default: "", restart: false, about: "" } as const;
const flag = { ...text, type: "boolean", default: false } as const;
const count = { ...text, type: "count", default: 0, min: 0, max: 2_147_483_647 } as const;
const mechanisms = ["SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "OAUTHBEARER"] as const;
/** The mirror settings of the login at the source, and of its principals. */
const loginTable = {
  "tls.server.name": text,
  "oauth.token.url": text,
  "oauth.client.id": text,
  "oauth.client.secret": text,
  "oauth.scope": text,
  "oauth.ca": text,
  "oauth.extensions": text,
  principals: text,
} as const;
const givenTable = {
  ...loginTable,
  "oauth.audience": text,
  from: text,
  topics: { ...text, default: "*" },
  acls: flag,
  schemas: flag,
  discard: flag,
  "replication.factor": count,
  tls: flag,
  "tls.ca": text,
  "tls.cert": text,
  "tls.key": text,
  "sasl.mechanism": { ...text, type: "choice", choices: mechanisms, default: mechanisms[0] },
  "sasl.username": text,
  "sasl.password": text,
} as const;
const storedTable = {
  ...givenTable,
  id: text,
  revision: count,
  "source.cluster.id": text,
  promoting: flag,
  paused: flag,
};

/** Maps a principal of a mirror's source cluster to the local users, as in `User:ada`, that get its ACLs. */
export type PrincipalMap = ReadonlyMap<string, readonly string[]>;

export interface MirrorConfig extends Stored {
  readonly name: string;
  readonly protocol: "kafka" | "varve";
  /** The `host:port` of each source broker in the mirror's `from` setting. */
  readonly addresses: readonly string[];
  /** Whether the mirror copies a whole Varve cluster, with its queues, catalog and users. */
  readonly isStandby: boolean;
  readonly principalMap: PrincipalMap;
  /** The SASL extensions of an OAuth login (KIP-342). */
  readonly oauthExtensions: ReadonlyMap<string, string>;
}

/**
 * Parses and validates a mirror's settings.
 * @throws {ClusterError} INVALID_CONFIG, which quotes no secret.
 */
export function parseMirrorConfig(
  name: string,
  texts: Iterable<readonly [string, string]>,
  origin: "given" | "stored",
): MirrorConfig {
  const nameProblem = topicNameProblem(name);
  if (nameProblem !== undefined) throw new ClusterError("INVALID_CONFIG", `the mirror's name ${nameProblem}`);
  const reject = (problem: string): never => {
    throw new ClusterError("INVALID_CONFIG", `mirror ${name}: ${problem}`);
  };
  const table: Table = origin === "given" ? givenTable : storedTable;
  const values: Stored = defaults(storedTable);
  for (const [key, value] of texts) {
    if (!Object.hasOwn(table, key)) reject(`${JSON.stringify(key.slice(0, 64))} is not a setting of a mirror`);
    if (value.length > mirrorValueLengthMax) reject(`${key} has over ${mirrorValueLengthMax} characters`);
    const parsed = parseValue(key, table[key]!, value);
    Object.assign(values, { [key]: "value" in parsed ? parsed.value : reject(parsed.problem) });
  }
  if (/[@?]/.test(values.from)) reject("the source's address takes no user, password or parameters");
  const [, protocol, list = ""] = /^(kafka|varve):\/\/(.*?)\/?$/.exec(values.from) ?? [];
  const addresses = list.split(",");
  if (addresses.length > addressesMax || addresses.some((address) => hostOf(address) === undefined))
    reject("the source must be kafka://HOST:PORT or varve://HOST:PORT, with commas between several brokers");
  const problem = topicPatternProblem(values.topics) ?? loginProblem(values) ?? oauthProblem(values);
  if (problem !== undefined) reject(problem);
  const isStandby = protocol === "varve" && /^\.?\*$/.test(values.topics);
  const principalMap =
    parseMap(values.principals, isUserList) ?? reject("a principal is mapped to one or more users, as in User:ada");
  if (principalMap.size > 0 && !(protocol === "kafka" && values.acls))
    reject("principals are mapped only when the ACLs of a Kafka source are copied");
  if (principalMap.has("User:*")) reject("User:* cannot be mapped");
  const oauthExtensions =
    parseMap(values["oauth.extensions"], isExtension) ??
    reject("an OAuth extension has a name of letters other than auth, and a value of printable ASCII");
  if (oauthExtensions.size > 0 && protocol !== "kafka") reject("only a Kafka source takes OAuth extensions");
  const derived = { protocol: protocol as MirrorConfig["protocol"], addresses, principalMap, oauthExtensions };
  return { ...values, name, isStandby, ...derived };
}

/** Parses a JSON object into a map. Empty text gives an empty map. Undefined if the JSON or any entry is invalid. */
function parseMap<Value>(
  json: string,
  isValid: (value: unknown, key: string) => value is Value,
): Map<string, Value> | undefined {
  try {
    const parsed: unknown = JSON.parse(json || "{}");
    if (typeof parsed !== "object" || parsed === null || Array.isArray(parsed)) return undefined;
    const entries = Object.entries(parsed);
    return entries.every(([key, value]) => isValid(value, key)) ? new Map(entries) : undefined;
  } catch {
    return undefined;
  }
}

function isUserList(value: unknown): value is string[] {
  const isUser = (one: unknown) => typeof one === "string" && userNameProblem(userOf(one) ?? "") === undefined;
  return Array.isArray(value) && value.length > 0 && value.every(isUser);
}

/** Whether a key and value form a valid SASL extension of an OAuth login (RFC 7628, section 3.1). */
function isExtension(value: unknown, key: string): value is string {
  return /^[A-Za-z]+$/.test(key) && key !== "auth" && typeof value === "string" && /^[ -~]+$/.test(value);
}

function oauthProblem(values: Given): string | undefined {
  const required = [values["oauth.token.url"], values["oauth.client.id"], values["oauth.client.secret"]];
  const optional = [values["oauth.scope"], values["oauth.audience"], values["oauth.ca"], values["oauth.extensions"]];
  if (values["sasl.mechanism"] !== "OAUTHBEARER")
    return [...required, ...optional].join("") === "" ? undefined : "the OAuth settings need the OAUTHBEARER mechanism";
  if (required.includes("")) return "an OAuth login needs a token endpoint, a client id and a client secret";
  if (values["sasl.username"] !== "") return "an OAuth login takes no user or password";
  if (!values.tls) return "an OAuth login needs TLS: without it, the token would be sent in the clear";
  const [, host, port = "443"] =
    /^https:\/\/([\w.-]+|\[[\da-f:.]+\])(?::(\d{1,5}))?(?:[/?]\S*)?$/i.exec(required[0]!) ?? [];
  if (host === undefined || Number(port) > 65_535)
    return "the token endpoint must be an https:// URL without a user or password";
  return undefined;
}

function loginProblem(values: Given): string | undefined {
  if ((values["tls.cert"] === "") !== (values["tls.key"] === "")) return "a client certificate and its key go together";
  if (!values.tls && values["tls.ca"] + values["tls.cert"] !== "") return "certificates need TLS";
  if (!values.tls && values["tls.server.name"] !== "") return "a server name needs TLS";
  if (!/^[\w.:-]{0,253}$/.test(values["tls.server.name"]) || /^[^:]*:\d*$/.test(values["tls.server.name"]))
    return "the server name must be a host name or an IP address, without a port";
  if ((values["sasl.username"] === "") !== (values["sasl.password"] === "")) return "a user and a password go together";
  if (values["sasl.mechanism"] === "PLAIN" && !values.tls)
    return "the PLAIN mechanism needs TLS: without it, the password would be sent in the clear";
  return undefined;
}
