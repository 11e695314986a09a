// Parses and checks the settings that locate the object store. Messages never quote a URL, since a
// mistaken one may hold a secret.

import { type ServerConfig, serverConfigTable } from "@varve/model";
import { isObjectKey } from "@varve/runtime";

export type StoreLocation =
  | { readonly kind: "directory"; readonly url: URL }
  /** An S3 bucket. `prefix` is empty or ends with a slash. */
  | { readonly kind: "s3"; readonly bucket: string; readonly prefix: string };

const s3Url = /^s3:\/\/([^/]*)(?:\/(.*?)\/?)?$/;
const bucketName = /^[a-z0-9][a-z0-9._-]{1,253}$/;
const s3OnlyKeys = [
  "remote.storage.encryption",
  "remote.storage.class",
  "remote.storage.part.bytes",
  "remote.storage.proxy.url",
] as const;

/** Parses `remote.storage.url` into a directory or an S3 bucket. Undefined if it is invalid. */
export function parseStoreUrl(text: string): StoreLocation | undefined {
  if (text.startsWith("file:///")) {
    const url = plainUrl(text);
    return url && { kind: "directory", url };
  }
  const [, bucket = "", prefix = ""] = s3Url.exec(text) ?? [];
  if (!bucketName.test(bucket) || (prefix !== "" && !isObjectKey(prefix))) return undefined;
  return { kind: "s3", bucket, prefix: prefix && `${prefix}/` };
}

export function objectStoreProblems(config: ServerConfig): string[] {
  const problems: string[] = [];
  if (config["remote.storage.url"] !== "" && parseStoreUrl(config["remote.storage.url"]) === undefined)
    problems.push(invalidUrlProblem(config["remote.storage.url"]));
  for (const key of [
    "remote.storage.endpoint",
    "remote.storage.instance.metadata.url",
    "remote.storage.proxy.url",
  ] as const) {
    if (config[key] !== "" && !/^https?:$/.test(plainUrl(config[key])?.protocol ?? ""))
      problems.push(`${key} must be an http: or https: URL without a user, password or query`);
  }
  if (config["remote.storage.region"] !== "" && !isRegion(config["remote.storage.region"]))
    problems.push("remote.storage.region must be a name such as eu-west-1");
  if (config["remote.storage.credentials.file"] !== "" && config["remote.storage.instance.metadata.url"] !== "")
    problems.push("set only one of remote.storage.credentials.file and remote.storage.instance.metadata.url");
  return [...problems, ...uploadProblems(config)];
}

function invalidUrlProblem(text: string): string {
  const [, bucket] = s3Url.exec(text) ?? [];
  if (bucket !== undefined && !bucketName.test(bucket))
    return "remote.storage.url must name a bucket of 2 to 254 lowercase letters, digits, _, - and ., starting with a letter or digit";
  return "remote.storage.url must be file:///directory, or s3://bucket/prefix with a prefix of letters, digits, _, -, . and /";
}

function uploadProblems(config: ServerConfig): string[] {
  const problems: string[] = [];
  const kmsKey = config["remote.storage.kms.key.id"];
  const storageClass = config["remote.storage.class"];
  if (kmsKey !== "" && !config["remote.storage.encryption"].startsWith("aws:kms"))
    problems.push("remote.storage.kms.key.id needs remote.storage.encryption=aws:kms or aws:kms:dsse");
  if (!/^[!-~]*$/.test(kmsKey)) problems.push("remote.storage.kms.key.id must be a key's id, alias or ARN");
  if (!/^[A-Z0-9_]*$/.test(storageClass) || storageClass === "GLACIER" || storageClass === "DEEP_ARCHIVE")
    problems.push("remote.storage.class must be a class whose objects can be read at once, such as STANDARD_IA");
  if (parseStoreUrl(config["remote.storage.url"])?.kind !== "directory") return problems;
  const changed = s3OnlyKeys.filter((key) => config[key] !== serverConfigTable[key].default);
  return [...problems, ...changed.map((key) => `${key} needs an s3: URL in remote.storage.url`)];
}

/** Whether the text is valid as an S3 region, which becomes part of a host name. */
export function isRegion(text: string): boolean {
  return /^[a-z0-9-]{1,63}$/i.test(text);
}

function plainUrl(text: string): URL | undefined {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  return url !== undefined && `${url.username}${url.password}${url.search}${url.hash}` === "" ? url : undefined;
}
