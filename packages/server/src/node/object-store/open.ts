// Creates the object store that the settings name. It makes no request, so a node starts during an outage.

import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { invariant, type ServerConfig } from "@varve/model";
import type { ObjectStore } from "@varve/runtime";
import { parseStoreUrl } from "../../config/object-store.ts";
import { DirectoryStore } from "./directory-store.ts";
import type { Environment } from "./s3-credentials.ts";

/**
 * Creates the object store that `remote.storage.url` names, without making a request.
 * @throws {ConfigError} if S3 credentials are missing or unreadable.
 */
export async function openObjectStore(config: ServerConfig, environment: Environment): Promise<ObjectStore> {
  const location = parseStoreUrl(config["remote.storage.url"]);
  invariant(location !== undefined, "remote.storage.url was not checked");
  const usedFile = config["data.dir"] === "" ? undefined : join(config["data.dir"], "remote-root");
  if (location.kind === "directory") return new DirectoryStore({ root: fileURLToPath(location.url), usedFile });
  return (await import("./open-s3.ts")).openS3Store(location, config, environment);
}
