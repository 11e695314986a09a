// Opens the source of a mirror in its protocol, and keeps it to the hosts that the operator allows.

import type { MirrorSource, SourceAccess } from "@varve/api";
import type { MirrorHost } from "@varve/broker";
import { ClusterError, isListedHost, type MirrorConfig } from "@varve/model";
import { openKafkaSource } from "@varve/transport-kafka";
import type { MirrorPorts } from "../context.ts";
import { OAuthTokens } from "./oauth-tokens.ts";
import { VarveSource } from "./varve-source.ts";

/** Creates the client for a mirror's Kafka or Varve source, which connects on first use. */
export function openSource(host: MirrorHost, ports: MirrorPorts, mirror: MirrorConfig): MirrorSource {
  const pem = (part: "ca" | "cert" | "key") => mirror[`tls.${part}`] || undefined;
  const tokens = new OAuthTokens(ports, mirror, (address) => checkAddress(host, address, "the token endpoint"));
  const access: SourceAccess = {
    addresses: mirror.addresses,
    tls: mirror.tls ? { ca: pem("ca"), cert: pem("cert"), key: pem("key") } : undefined,
    serverName: mirror["tls.server.name"] || undefined,
    login: loginOf(mirror, tokens),
    principals: mirror.principalMap,
    checkAddress: (address) => checkAddress(host, address, "all brokers of the source"),
  };
  if (mirror.protocol === "kafka") return openKafkaSource(ports, access);
  return new VarveSource(ports, access, () => host.metadata.image.topicDefaults);
}

function loginOf(mirror: MirrorConfig, tokens: OAuthTokens): SourceAccess["login"] {
  const { "sasl.mechanism": mechanism, "sasl.username": username, "sasl.password": password } = mirror;
  if (mechanism === "OAUTHBEARER")
    return { mechanism, extensions: mirror.oauthExtensions, token: (signal) => tokens.get(signal) };
  return username === "" ? undefined : { mechanism, username, password };
}

/**
 * Rejects an address that is not in `mirror.allowed.hosts`.
 * @param what names the hosts that the operator must add, for the error message.
 */
function checkAddress({ settings, nodeId }: MirrorHost, address: string, what: string): void {
  const at = address.lastIndexOf(":");
  if (isListedHost(settings["mirror.allowed.hosts"], address.slice(0, at), Number(address.slice(at + 1)))) return;
  const problem = `${address} is not in the setting mirror.allowed.hosts of broker ${nodeId}`;
  throw new ClusterError("POLICY_VIOLATION", `${problem}; list ${what} on every node, and restart`);
}
