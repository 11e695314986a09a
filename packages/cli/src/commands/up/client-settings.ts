// What a third-party SDK needs, besides an address, to reach a local cluster.

import type { LocalSecurity } from "@varve/local-cluster";
import type { ProtocolName } from "@varve/model";
import { shellWord } from "../../terminal/shell-word.ts";

/**
 * Describes what a third-party SDK needs, besides an address, to reach a local cluster.
 * @param reachingFlags what a `varve` command needs to reach this cluster, each with a leading space.
 * @returns lines to print; none if the address is enough.
 */
export function clientSettings(
  name: ProtocolName,
  addresses: readonly string[],
  security: Pick<LocalSecurity, "user" | "caFile"> | undefined,
  reachingFlags = "",
): readonly string[] {
  const scheme = security === undefined ? "http" : "https";
  switch (name) {
    case "sqs": {
      const url = `${scheme}://${addresses[0]}`;
      const endpoint = `export AWS_ENDPOINT_URL_SQS=${url} AWS_ENDPOINT_URL_SNS=${url} AWS_REGION=us-east-1`;
      if (security === undefined) return [`${endpoint} AWS_ACCESS_KEY_ID=varve AWS_SECRET_ACCESS_KEY=varve`];
      const ca = shellWord(security.caFile);
      return [
        `${endpoint} AWS_CA_BUNDLE=${ca} NODE_EXTRA_CA_CERTS=${ca}`,
        `# AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY come from: varve user key create ${security.user}${reachingFlags}`,
      ];
    }
    case "pubsub":
      // With this variable, Google's SDKs use neither TLS nor a login.
      return security === undefined ? [`export PUBSUB_EMULATOR_HOST=${addresses[0]}`] : [];
    case "pulsar":
      return [`serviceUrl: ${security === undefined ? "pulsar" : "pulsar+ssl"}://${addresses.join(",")}`];
    case "registry":
      return [`schema.registry.url=${addresses.map((address) => `${scheme}://${address}`).join(",")}`];
    default:
      return [];
  }
}
