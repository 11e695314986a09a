// Explains a failed connection in terms of the flags and the profile that were used.

import { ClusterError } from "@varve/model";
import { exitOf } from "../failures/exit-codes.ts";
import { CommandError } from "../failures/failure.ts";
import type { Credentials } from "./credentials.ts";
import type { Target } from "./target.ts";

/**
 * Adds advice to a connection or login error, in terms of the flags and profile that were used. Returns any other
 * error unchanged.
 */
export function withConnectionAdvice(error: unknown, target: Target, credentials: Credentials): unknown {
  if (!(error instanceof ClusterError)) return error;
  const { code, name, message } = error;
  const advised = (help: string) =>
    new CommandError(exitOf(code), message, { cause: error, help: `${help}${profileNote(target)}` });
  if (code === "NETWORK_EXCEPTION" && target.profile !== undefined) return advised("Is a broker running there?");
  if (code === "UNSUPPORTED_SASL_MECHANISM") return advised(mechanismAdvice(target));
  if (code !== "SASL_AUTHENTICATION_FAILED") return error;
  return advised(name === "TlsError" ? tlsAdvice(target, error) : loginAdvice(target, credentials));
}

function mechanismAdvice({ user }: Target): string {
  if (user !== undefined) return "--mechanism selects another one. PLAIN needs TLS.";
  return "A token needs TLS, and a broker with sasl.oauthbearer.jwks.endpoint.url.";
}

function tlsAdvice({ tls, tlsCa, tlsCert }: Target, { details }: ClusterError): string {
  if (!tls) return "Add --tls, or --tls-ca FILE for a private CA. A profile saves these: see `varve profile ls`.";
  if (tlsCert !== undefined && details?.reason === "client-certificate")
    return "--tls-cert must be current, match --tls-key, and be signed by a CA in the broker's tls.client.ca.file.";
  if (tlsCa === undefined) return "For a private CA, add --tls-ca FILE. For a broker without TLS, drop --tls.";
  return `Check --tls-ca and the host name, which --tls-server-name overrides. \`varve cert status FILE\` describes a certificate.`;
}

function loginAdvice({ user, tlsCert }: Target, { auth }: Credentials): string {
  if (auth === undefined) {
    if (tlsCert !== undefined) return "The broker's tls.client.ca.file must hold the CA that signed --tls-cert.";
    return "Log in with --user, --token-file, --tls-cert or --profile.";
  }
  if (auth.password === undefined)
    return "Check that the token has not expired, and has the issuer and audience that the broker expects.";
  const hasSpace = /^\s|\s$|\n/.test(auth.password);
  return `Check the password of ${user}.${hasSpace ? " The one given has surrounding spaces or several lines, which count." : ""}`;
}

function profileNote({ profile, ignoredProfile }: Target): string {
  if (profile !== undefined) return ` Profile ${profile} is in use; \`varve profile show ${profile}\` prints it.`;
  if (ignoredProfile === undefined) return "";
  return ` Profile ${ignoredProfile} lists other brokers and was not used; --profile ${ignoredProfile} applies it.`;
}
