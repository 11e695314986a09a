// Opens the source of a mirror in its protocol, and keeps it to the hosts that the operator allows.

import type { MirrorSource, SourceAccess } from "@varve/api";
import type { MirrorHost } from "@varve/broker";
import { ClusterError, isListedHost, type MirrorConfig } from "@varve/model";
import { openKafkaSource } from "@varve/transport-kafka";
import type { MirrorPorts } from "../context.ts";
import { VarveSource } from "./varve-source.ts";

/** Connects on first use. */
export function openSource(host: MirrorHost, ports: MirrorPorts, mirror: MirrorConfig): MirrorSource {
  const { "sasl.mechanism": mechanism, "sasl.username": username, "sasl.password": password } = mirror;
  const pem = (part: "ca" | "cert" | "key") => mirror[`tls.${part}`] || undefined;
  const access: SourceAccess = {
    addresses: mirror.addresses,
    tls: mirror.tls ? { ca: pem("ca"), cert: pem("cert"), key: pem("key") } : undefined,
    login: username === "" ? undefined : { mechanism, username, password },
    checkAddress(address) {
      const at = address.lastIndexOf(":");
      if (isListedHost(host.settings["mirror.allowed.hosts"], address.slice(0, at), Number(address.slice(at + 1))))
        return;
      const problem = `${address} is not in the setting mirror.allowed.hosts of broker ${host.nodeId}`;
      throw new ClusterError(
        "POLICY_VIOLATION",
        `${problem}; list all brokers of the source on every node, and restart`,
      );
    },
  };
  if (mirror.protocol === "kafka") return openKafkaSource(ports, access);
  return new VarveSource(ports, access, () => host.metadata.image.topicDefaults);
}
