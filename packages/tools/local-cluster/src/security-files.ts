// The files of a secure local cluster, and the settings that refer to them.

import { join, resolve } from "node:path";
import type { NodeId } from "@varve/model";

/** The name of a secure local cluster's super user. */
export const adminUser = "admin";

/** The certificates, password and client settings of a secure local cluster, by absolute path. */
export interface SecurityFiles {
  readonly directory: string;
  readonly caFile: string;
  readonly user: string;
  readonly passwordFile: string;
  /** The client certificate of `user`. */
  readonly certFile: string;
  readonly keyFile: string;
  readonly kcatConfigFile: string;
  readonly javaPropertiesFile: string;
}

export function securityFilesOf(dataDirectory: string): SecurityFiles {
  const directory = resolve(dataDirectory, "security");
  return {
    directory,
    caFile: join(directory, "ca.crt"),
    user: adminUser,
    passwordFile: join(directory, `${adminUser}.password`),
    certFile: join(directory, `client-${adminUser}.crt`),
    keyFile: join(directory, `client-${adminUser}.key`),
    kcatConfigFile: join(directory, "kcat.conf"),
    javaPropertiesFile: join(directory, "client.properties"),
  };
}

/** Returns the security settings of a local cluster's node, keyed by `varve server` flag. */
export function securitySettings(dataDirectory: string, nodeId: NodeId): Readonly<Record<string, string>> {
  const { directory, caFile, user, passwordFile } = securityFilesOf(dataDirectory);
  return {
    "tls-cert-file": join(directory, `node-${nodeId}.crt`),
    "tls-key-file": join(directory, `node-${nodeId}.key`),
    "tls-ca-file": caFile,
    "tls-client-ca-file": caFile,
    "access-control": "enforce",
    "super-users": `User:${user}`,
    "super-user-password-file": passwordFile,
  };
}

/** The connection flags that log in as the super user, without a profile. */
export function adminFlags({ caFile, certFile, keyFile }: SecurityFiles): readonly string[] {
  return ["--tls-ca", caFile, "--tls-cert", certFile, "--tls-key", keyFile];
}

export interface LocalSecurity extends SecurityFiles {
  /** The name of the CLI profile that logs in to the cluster. Null if it could not be saved. */
  readonly profile: string | null;
  readonly warnings: readonly string[];
}
