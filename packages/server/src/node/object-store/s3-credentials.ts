// Chooses the source of S3 credentials, in the order of AWS's SDKs. Unlike them it chooses without a
// request, and asks the instance metadata service only if told to. Errors never quote what was read.

import { homedir } from "node:os";
import { join } from "node:path";
import type { NodeHttpHandlerOptions } from "@smithy/node-http-handler";
import { parseJsonObject, type ServerConfig } from "@varve/model";
import { ConfigError } from "../../config/config-error.ts";
import { readSettingFile } from "../setting-file.ts";
import type { CredentialSource, Credentials } from "./credential-cache.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

/** The region and connection settings for requests to AWS's Security Token Service. */
export interface StsOptions {
  readonly region: string;
  readonly requestHandler: NodeHttpHandlerOptions;
}

const metadataTimeoutMs = 3_000;
const fileKey = "remote.storage.credentials.file";
/** What errors call a file that no setting of Varve names. */
const awsFile = "AWS's file";
/** The keys by which an AWS profile names a source of credentials. */
const providerKeys = ["aws_access_key_id", "role_arn", "credential_process", "sso_account_id", "login_session"];

/**
 * Chooses the source of S3 credentials.
 * @throws {ConfigError} unless there are keys, or a source that can be asked for them.
 */
export async function findCredentials(
  config: ServerConfig,
  environment: Environment,
  sts: StsOptions,
): Promise<CredentialSource> {
  const metadataUrl = config["remote.storage.instance.metadata.url"];
  if (metadataUrl !== "") return () => readInstanceRole(metadataUrl);
  const configured = config[fileKey];
  if (configured === "" && (environment.AWS_ACCESS_KEY_ID || environment.AWS_SECRET_ACCESS_KEY)) {
    const { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret, AWS_SESSION_TOKEN: token } = environment;
    const credentials = checked("the environment", id, secret, token);
    return async () => credentials;
  }
  const profile = environment.AWS_PROFILE || "default";
  const path = configured || environment.AWS_SHARED_CREDENTIALS_FILE || join(homedir(), ".aws", "credentials");
  const fromFile = () => readKeys(path, profile, configured === "" ? awsFile : fileKey);
  try {
    await fromFile();
    return fromFile;
  } catch (cause) {
    if (configured !== "") throw cause;
    const clientConfig = { ...sts, defaultsMode: "standard", ...stsEndpoint(environment) } as const;
    const source = (await fromProfile(path, profile, environment, clientConfig)) ?? fromRole(environment, clientConfig);
    if (source !== undefined) return source;
    throw new ConfigError(
      `remote.storage.url needs S3 credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, ${fileKey} or remote.storage.instance.metadata.url, or give the pod or task a role (${(cause as Error).message})`,
    );
  }
}

function stsEndpoint({ AWS_ENDPOINT_URL_STS: endpoint }: Environment): { readonly endpoint?: string } {
  return endpoint ? { endpoint } : {};
}

/** Returns the credential source of an AWS profile that assumes a role, runs a process or uses SSO. */
async function fromProfile(
  filepath: string,
  profile: string,
  environment: Environment,
  clientConfig: StsOptions,
): Promise<CredentialSource | undefined> {
  const configFilepath = environment.AWS_CONFIG_FILE || join(homedir(), ".aws", "config");
  const sections = await Promise.all([
    readSection(filepath, profile).catch(() => undefined),
    readSection(configFilepath, profile === "default" ? profile : `profile ${profile}`).catch(() => undefined),
  ]);
  if (!sections.some((section) => providerKeys.some((key) => section?.has(key)))) return undefined;
  return named(`profile ${profile}`, async () => {
    const { fromIni } = await import("@aws-sdk/credential-provider-ini");
    return fromIni({ profile, filepath, configFilepath, ignoreCache: true, clientConfig })();
  });
}

/** Returns the credential source for the IAM role of a pod (IRSA, EKS Pod Identity), an ECS task or an instance. */
function fromRole(environment: Environment, clientConfig: StsOptions): CredentialSource | undefined {
  const { AWS_WEB_IDENTITY_TOKEN_FILE: webIdentityTokenFile, AWS_ROLE_ARN: roleArn } = environment;
  if (webIdentityTokenFile && roleArn) {
    const roleSessionName = environment.AWS_ROLE_SESSION_NAME || "varve";
    return named("the web identity", async () => {
      const { fromTokenFile } = await import("@aws-sdk/credential-provider-web-identity");
      return fromTokenFile({ webIdentityTokenFile, roleArn, roleSessionName, clientConfig })();
    });
  }
  if (environment.AWS_CONTAINER_CREDENTIALS_RELATIVE_URI || environment.AWS_CONTAINER_CREDENTIALS_FULL_URI) {
    return named("the container's role", async () => {
      const { fromHttp } = await import("@aws-sdk/credential-provider-http");
      return fromHttp({
        awsContainerCredentialsRelativeUri: environment.AWS_CONTAINER_CREDENTIALS_RELATIVE_URI ?? "",
        awsContainerCredentialsFullUri: environment.AWS_CONTAINER_CREDENTIALS_FULL_URI ?? "",
        awsContainerAuthorizationToken: environment.AWS_CONTAINER_AUTHORIZATION_TOKEN ?? "",
        awsContainerAuthorizationTokenFile: environment.AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE ?? "",
        timeout: metadataTimeoutMs,
        maxRetries: 0,
      })();
    });
  }
  const { AWS_EC2_METADATA_SERVICE_ENDPOINT: url, AWS_EC2_METADATA_DISABLED: isDisabled = "false" } = environment;
  return url && isDisabled === "false" ? () => readInstanceRole(url) : undefined;
}

/**
 * Wraps a credential source so that its errors say where they come from. Only the kind of an error is reported,
 * since a parser's message may quote the keys.
 */
function named(where: string, source: CredentialSource): CredentialSource {
  return async () => {
    const { accessKeyId, secretAccessKey, sessionToken, expiration } = await source().catch((error: unknown) => {
      const { Code, code, name, message, $metadata } = Object(error);
      const status = $metadata?.httpStatusCode === undefined ? [] : [`status ${$metadata.httpStatusCode}`];
      const systemCode = code ?? /\bE(?:CONN|HOST|NET|TIMED|NOENT|ACCES)[A-Z]*/.exec(message)?.[0];
      throw new Error(`${where} gave no credentials: ${[...status, Code ?? systemCode ?? name].join(" ")}`);
    });
    return { ...checked(where, accessKeyId, secretAccessKey, sessionToken), expiration };
  };
}

async function readKeys(path: string, profile: string, label: string): Promise<Credentials> {
  const values = await readSection(path, profile, label);
  const [id, secret, token] = ["access_key_id", "secret_access_key", "session_token"].map((name) =>
    values.get(`aws_${name}`),
  );
  return checked(`profile ${profile} of ${path}`, id, secret, token);
}

/**
 * Reads one profile of an AWS credentials file. Unlike in AWS's parser, lines before the first section belong to
 * the default profile.
 */
async function readSection(path: string, wanted: string, label = awsFile): Promise<ReadonlyMap<string, string>> {
  const values = new Map<string, string>();
  let section = "default";
  for (const line of (await readSettingFile(label, path)).split("\n").map((each) => each.trim())) {
    section = /^\[(.*)\]/.exec(line)?.[1]?.trim() ?? section;
    const [, name, value] = /^(\w+)\s*=\s*(\S*)/.exec(line) ?? [];
    if (section === wanted && name !== undefined && value !== undefined) values.set(name.toLowerCase(), value);
  }
  return values;
}

/**
 * Fetches an EC2 instance role's keys by IMDSv2: a session token, then the role's name, then its keys. AWS's own
 * provider takes no URL.
 */
async function readInstanceRole(base: string): Promise<Credentials> {
  const deadline = new AbortController();
  const { signal } = deadline;
  setTimeout(() => deadline.abort(), metadataTimeoutMs).unref();
  const call = async (method: string, path: string, headers: Record<string, string>) => {
    const response = await fetch(new URL(`/latest/${path}`, base), {
      method,
      headers,
      signal,
      redirect: "manual",
    }).catch((error: Error) => {
      const { code = error.name } = Object(error.cause);
      throw new Error(`the instance metadata service did not respond (${code})`);
    });
    const text = await response.text();
    if (response.status === 200) return text.trim();
    throw new Error(`the instance metadata service responded with status ${response.status}`);
  };
  const token = await call("PUT", "api/token", { "x-aws-ec2-metadata-token-ttl-seconds": "60" });
  const headers = { "x-aws-ec2-metadata-token": token };
  const roles = "meta-data/iam/security-credentials/";
  const role = await call("GET", roles, headers);
  const keys = parseJsonObject(await call("GET", roles + encodeURIComponent(role), headers));
  if (keys === undefined) throw new Error("the instance metadata service did not respond with JSON");
  return checked("the instance's role", keys.AccessKeyId, keys.SecretAccessKey, keys.Token);
}

/** Checks that S3 keys are valid in HTTP headers. An invalid one would otherwise be quoted by the signer's error. */
function checked(where: string, id: unknown, secret: unknown, token: unknown): Credentials {
  const isKey = (value: unknown): value is string => typeof value === "string" && /^[!-~]+$/.test(value);
  if (isKey(id) && isKey(secret) && (!token || isKey(token)))
    return { accessKeyId: id, secretAccessKey: secret, sessionToken: isKey(token) ? token : undefined };
  throw new ConfigError(`${where} needs an access key id and a secret access key, without spaces or line breaks`);
}
