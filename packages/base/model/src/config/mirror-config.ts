// The definition of a mirror, as the metadata stores it, and the node setting that limits its sources.

import { hostOf } from "../address.ts";
import { ClusterError } from "../errors.ts";
import { topicNameProblem } from "../topic-name.ts";
import { topicPatternProblem } from "../topic-pattern.ts";
import { defaults, parseValue, type Table } from "./property.ts";

export const mirrorHostsTable = {
  "mirror.allowed.hosts": {
    type: "list",
    default: [],
    restart: true,
    about:
      "The brokers that mirrors may copy from, each as HOST, HOST:PORT or *.DOMAIN. Empty disables mirrors. Give all nodes the same list.",
  },
} as const;
mirrorHostsTable satisfies Table;

export const mirrorsMax = 32;
/** Fits a bundle of certificates. */
export const mirrorValueLengthMax = 65_536;
const addressesMax = 100;

/** What `varve mirror create` sets. docs/formats/mirror.md describes each key. */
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
  readonly "sasl.mechanism": "SCRAM-SHA-256" | "SCRAM-SHA-512" | "PLAIN";
  readonly "sasl.username": string;
  readonly "sasl.password": string;
}

/** With what the cluster adds. */
interface Stored extends Given {
  readonly id: string;
  readonly revision: number;
  readonly "source.cluster.id": string;
  readonly promoting: boolean;
}

export type MirrorKey = keyof Given;

const text = { type: "text", default: "", restart: false, about: "" } as const;
const flag = { ...text, type: "boolean", default: false } as const;
const count = { ...text, type: "count", default: 0, min: 0, max: 2_147_483_647 } as const;
const mechanisms = ["SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN"] as const;
const givenTable = {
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
const storedTable = { ...givenTable, id: text, revision: count, "source.cluster.id": text, promoting: flag };

export interface MirrorConfig extends Stored {
  readonly name: string;
  readonly protocol: "kafka" | "varve";
  /** `host:port` of each broker in `from`. */
  readonly addresses: readonly string[];
  /** It copies a whole Varve cluster, with its queues, catalog and users. */
  readonly isStandby: boolean;
}

/** @throws {ClusterError} INVALID_CONFIG, which quotes no secret. */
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
  const problem = topicPatternProblem(values.topics) ?? loginProblem(values);
  if (problem !== undefined) reject(problem);
  const isStandby = protocol === "varve" && /^\.?\*$/.test(values.topics);
  return { ...values, name, protocol: protocol as MirrorConfig["protocol"], addresses, isStandby };
}

function loginProblem(values: Given): string | undefined {
  if ((values["tls.cert"] === "") !== (values["tls.key"] === "")) return "a client certificate and its key go together";
  if (!values.tls && values["tls.ca"] + values["tls.cert"] !== "") return "certificates need TLS";
  if ((values["sasl.username"] === "") !== (values["sasl.password"] === "")) return "a user and a password go together";
  if (values["sasl.mechanism"] === "PLAIN" && !values.tls)
    return "the PLAIN mechanism needs TLS: without it, the password would be sent in the clear";
  return undefined;
}
