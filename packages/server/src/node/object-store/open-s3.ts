// Creates the S3 store from the settings. Importing this module loads AWS's client.

import { S3Client, type StorageClass } from "@aws-sdk/client-s3";
import type { ServerConfig } from "@varve/model";
import { ConfigError } from "../../config/config-error.ts";
import { isRegion } from "../../config/object-store.ts";
import { CredentialCache } from "./credential-cache.ts";
import { type Environment, findCredentials } from "./s3-credentials.ts";
import { connectionOptions } from "./s3-handler.ts";
import { S3Ranges } from "./s3-ranges.ts";
import { S3Store } from "./s3-store.ts";
import type { UploadSettings } from "./s3-upload.ts";

/**
 * How long an S3 connection may be idle during a request. It is below the 30 s after which tiered storage gives up
 * a whole upload, so that a stalled part is retried.
 */
const idleMsMax = 25_000;

/**
 * Creates the S3 object store from the server's settings.
 * @throws {ConfigError} if credentials are missing or unreadable.
 */
export async function openS3Store(
  { bucket, prefix }: { readonly bucket: string; readonly prefix: string },
  config: ServerConfig,
  environment: Environment,
): Promise<S3Store> {
  const region =
    config["remote.storage.region"] || environment.AWS_REGION || environment.AWS_DEFAULT_REGION || "us-east-1";
  if (!isRegion(region)) throw new ConfigError("AWS_REGION must be a name such as eu-west-1");
  const proxyUrl = config["remote.storage.proxy.url"];
  const http = await connectionOptions(proxyUrl, idleMsMax);
  const credentials = new CredentialCache(await findCredentials(config, environment, { region, requestHandler: http }));
  const bucketUrl = bucketUrlOf(config, bucket, region);
  const ranges = proxyUrl === "" ? new S3Ranges({ bucketUrl, region, stallMsMax: idleMsMax }) : undefined;
  return new S3Store({
    bucket,
    prefix,
    region,
    credentials,
    http,
    bucketUrl,
    ranges,
    upload: uploadSettingsOf(config),
  });
}

function uploadSettingsOf(config: ServerConfig): UploadSettings {
  const encryption = config["remote.storage.encryption"];
  const kmsKey = config["remote.storage.kms.key.id"];
  const storageClass = config["remote.storage.class"];
  const isAmazon = config["remote.storage.endpoint"] === "";
  return {
    partBytes: config["remote.storage.part.bytes"],
    checksum: isAmazon || encryption.startsWith("aws:kms") ? "crc32" : "md5",
    headers: {
      ...(encryption !== "default" && { ServerSideEncryption: encryption }),
      ...(kmsKey !== "" && { SSEKMSKeyId: kmsKey }),
      ...(storageClass !== "" && { StorageClass: storageClass as StorageClass }),
    },
  };
}

/** Builds the bucket's URL, which ends with a slash. */
export function bucketUrlOf(config: ServerConfig, bucket: string, region: string): URL {
  const endpoint = config["remote.storage.endpoint"];
  const addressing = config["remote.storage.addressing"];
  const url = endpoint === "" ? amazonUrlOf(region) : new URL(endpoint);
  const path = url.pathname.replace(/\/?$/, "/");
  // Amazon's wildcard certificate does not cover a bucket name with dots.
  if (addressing === "path" || (addressing === "auto" && (endpoint !== "" || bucket.includes("."))))
    return new URL(`${url.origin}${path}${bucket}/`);
  const virtual = `${url.protocol}//${bucket}.${url.host}${path}`;
  if (URL.canParse(virtual)) return new URL(virtual);
  throw new ConfigError("remote.storage.addressing=virtual needs a host name in remote.storage.endpoint");
}

/** Asks AWS's resolver for S3's URL in a region, since the domain differs between its partitions. */
function amazonUrlOf(region: string): URL {
  // The default mode `auto` would ask the instance metadata service.
  return new S3Client({ region, defaultsMode: "standard" }).config.endpointProvider({ Region: region }).url;
}
