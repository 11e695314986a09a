// Parses the broker addresses that a client starts from.

import { ClusterError } from "@varve/model";

/** The broker port that `connect` uses for an address without a port. */
export const defaultPort = 7_070;
const bootstrapMax = 100;
const scheme = "varve://";
const hostAndPort = /^(\[[0-9a-fA-F:.]+\]|[^\s:/[\]@]+)(?::(\d{1,5}))?$/;

/**
 * Parses the broker addresses that were given to `connect` into `host:port` strings.
 * @throws {ClusterError} INVALID_CONFIG.
 */
export function parseBootstrap(bootstrap: string | readonly string[]): readonly string[] {
  const texts = typeof bootstrap === "string" ? [bootstrap] : bootstrap;
  if (!Array.isArray(texts) || !texts.every((text) => typeof text === "string")) {
    const example = `connect("localhost:${defaultPort}", options) or connect(["host-1:${defaultPort}", "host-2:${defaultPort}"], options)`;
    const hint =
      (bootstrap as { readonly brokers?: unknown } | null)?.brokers === undefined
        ? ""
        : "; pass the value of `brokers` itself";
    throw new ClusterError(
      "INVALID_CONFIG",
      `the first argument must be the brokers' addresses, as in ${example}${hint}`,
    );
  }
  // Checked before the split, since a password may contain commas. The message must not quote it.
  if (texts.some((text) => /[@?]/.test(text))) {
    throw new ClusterError(
      "INVALID_CONFIG",
      "a broker address takes no user, password or parameters; log in with the option auth: { username, password }, or with --user in the CLI",
    );
  }
  const addresses = texts
    .flatMap((text) => (text.startsWith(scheme) ? text.slice(scheme.length) : text).split(","))
    .map(parseAddress);
  if (addresses.length === 0)
    throw new ClusterError("INVALID_CONFIG", "no bootstrap address given; expected varve://host:port,host:port");
  if (addresses.length > bootstrapMax)
    throw new ClusterError(
      "INVALID_CONFIG",
      `${addresses.length} bootstrap addresses given; the limit is ${bootstrapMax}`,
    );
  return addresses;
}

function parseAddress(text: string): string {
  const [, host, portText] = hostAndPort.exec(text.trim().replace(/\/$/, "")) ?? [];
  const port = portText === undefined ? defaultPort : Number(portText);
  if (host === undefined || port < 1 || port > 65_535) {
    throw new ClusterError(
      "INVALID_CONFIG",
      `"${text}" is not a broker address; expected host:port, as in varve://localhost:${defaultPort}`,
    );
  }
  return `${host}:${port}`;
}
