// How clients reach a secure local cluster: its files, its profile and the SDK's options.

import {
  bootstrapOf,
  type LocalLayout,
  type LocalSecurity,
  type SecurityFiles,
  securityFilesOf,
} from "@varve/local-cluster";
import { ClusterError } from "@varve/model";
import { type Credentials, loadCredentials } from "../../connecting/credentials.ts";
import { failureOf } from "../../failures/failure.ts";
import { saveLocalProfile } from "./local-profile.ts";

/**
 * Prepares a secure local cluster's certificates, password and profile, creating those that are missing or
 * expiring.
 */
export async function openSecurity(
  directory: string,
  layout: LocalLayout,
  environment: ReadonlyMap<string, string>,
): Promise<LocalSecurity> {
  const files = securityFilesOf(directory);
  const warnings = await (await import("./secure-setup.ts")).prepareSecurity(files, layout);
  try {
    return { ...files, profile: await saveLocalProfile(directory, bootstrapOf(layout), environment), warnings };
  } catch (error) {
    const failure = failureOf(error, "up");
    if (failure === undefined) throw error;
    return { ...files, profile: null, warnings: [...warnings, `no profile was saved: ${failure.message}`] };
  }
}

/** Loads the credentials that log in with the local admin's certificate. */
export function adminCredentials(
  { caFile, certFile, keyFile }: SecurityFiles,
  signal: AbortSignal,
): Promise<Credentials> {
  return loadCredentials({ tls: true, tlsCa: caFile, tlsCert: certFile, tlsKey: keyFile }, signal);
}

/** Whether the running cluster rejects the password file, as it does after `varve user passwd admin`. */
export async function isPasswordStale(
  { caFile, user, passwordFile }: SecurityFiles,
  bootstrap: string,
  signal: AbortSignal,
): Promise<boolean> {
  const { connect } = await import("@varve/client");
  const credentials = await loadCredentials({ tls: true, tlsCa: caFile, user, passwordFile }, signal);
  try {
    await (await connect(bootstrap, { ...credentials, signal })).close();
    return false;
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    return error.code === "SASL_AUTHENTICATION_FAILED" && error.name !== "TlsError";
  }
}
