// Prints docs/limits.md. Fails if a constant of a limits.ts has no row.

import * as queues from "../../packages/broker/src/queues/limits.ts";
import * as controller from "../../packages/controller/src/limits.ts";
import * as gateway from "../../packages/gateway/src/limits.ts";
import * as subscriptions from "../../packages/gateway/src/subscriptions/limits.ts";
import * as gatewayGrpc from "../../packages/gateway-grpc/src/limits.ts";
import * as httpAdmin from "../../packages/gateway-http/src/admin/limits.ts";
import * as gatewayHttp from "../../packages/gateway-http/src/limits.ts";
import * as httpStreams from "../../packages/gateway-http/src/streams/limits.ts";
import * as group from "../../packages/group/src/limits.ts";
import * as security from "../../packages/security/src/limits.ts";
import * as share from "../../packages/share/src/limits.ts";
import * as transaction from "../../packages/transaction/src/limits.ts";
import * as grpc from "../../packages/transport-grpc/src/limits.ts";
import * as kafka from "../../packages/transport-kafka/src/limits.ts";
import { brokerSections } from "./broker-limits.ts";
import { clusterSections } from "./cluster-limits.ts";
import { gatewaySections } from "./gateway-limits.ts";
import { groupSections } from "./group-limits.ts";
import { grpcGatewaySections } from "./grpc-gateway-limits.ts";
import { httpAdminSections } from "./http-admin-limits.ts";
import { renderSection } from "./limit-table.ts";
import { protocolSections } from "./protocol-limits.ts";
import { queueSections } from "./queue-limits.ts";
import { sdkSections } from "./sdk-limits.ts";
import { sdkQueueSections } from "./sdk-queue-limits.ts";
import { sdkTransactionSections } from "./sdk-transaction-limits.ts";
import { securitySections } from "./security-limits.ts";
import { streamSections } from "./stream-limits.ts";
import { transactionSections } from "./transaction-limits.ts";
import { transactionLogSections } from "./transaction-log-limits.ts";

const sections = [
  ...protocolSections,
  ...gatewaySections,
  ...httpAdminSections,
  ...streamSections,
  ...grpcGatewaySections,
  ...securitySections,
  ...groupSections,
  ...transactionSections,
  ...transactionLogSections,
  ...queueSections,
  ...clusterSections,
  ...brokerSections,
  ...sdkSections,
  ...sdkTransactionSections,
  ...sdkQueueSections,
];

const introduction = `# Limits

Lowercase names are [server settings or topic configs](settings.md), shown as *default (range)*. The server
rejects an out-of-range setting at startup; 0 disables a limit only where the range starts at 0. CamelCase names
are constants. This page is generated from the tables in \`scripts/limits-page\`, which import them.

The guides to [groups](groups.md#limits), [compaction](compaction.md), [replay](replay.md) and
[input files](input.md) list further limits.`;

const indirectLimits = `## Indirect limits

- Writes awaiting commit and long-polling fetches count toward the in-flight and stream limits above.
- Decoding memory is bounded by message size, because every count is checked against the bytes present.
- I/O buffer sizes are constants next to the code that uses them.
`;

for (const module of [
  controller,
  gateway,
  gatewayGrpc,
  gatewayHttp,
  group,
  grpc,
  httpAdmin,
  httpStreams,
  subscriptions,
  kafka,
  queues,
  security,
  share,
  transaction,
]) {
  const documented = sections.flatMap(({ limits }) => limits.filter(({ source }) => source === module).map(({ name }) => name));
  const missing = Object.entries(module).flatMap(([name, value]) => (typeof value === "number" && !documented.includes(name) ? name : []));
  if (missing.length > 0) throw new Error(`add rows to scripts/limits-page for ${missing.join(", ")}`);
}

process.stdout.write([introduction, ...sections.map(renderSection), indirectLimits].join("\n\n"));
