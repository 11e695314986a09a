// Three nodes with both roles and enforced access control, whose version can change node by node.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ConnectOptions } from "@varve/client";
import { onTestFinished } from "vitest";
import { freeAddresses, VersionedNode } from "../../support/processes/versioned-node.ts";

const nodeIds = [1, 2, 3];

export interface GatewayAddresses {
  readonly sqs: string;
  readonly amqp: string;
}

export interface SecuredCluster {
  /** Temporary; removed when the test ends. */
  readonly directory: string;
  readonly bootstrap: string;
  /** Not started yet. They are killed when the test ends. */
  readonly nodes: readonly VersionedNode[];
  /** By node. */
  readonly gateways: readonly GatewayAddresses[];
}

export const passwordOf = (username: string) => `the password of ${username}`;
export const loginOf = (username: string): ConnectOptions => ({ auth: { username, password: passwordOf(username) } });

/** The super user is `admin`. */
export async function planSecuredCluster(): Promise<SecuredCluster> {
  const directory = mkdtempSync(join(tmpdir(), "varve-upgrade-"));
  const passwordFile = join(directory, "admin.password");
  writeFileSync(passwordFile, passwordOf("admin"), { mode: 0o600 });
  const addresses = [...(await freeAddresses(4 * nodeIds.length))];
  const [listeners, clusterListeners] = [addresses.splice(0, nodeIds.length), addresses.splice(0, nodeIds.length)];
  const gateways = nodeIds.map(() => ({ sqs: addresses.pop()!, amqp: addresses.pop()! }));
  const nodes = nodeIds.map(
    (id, at) =>
      new VersionedNode({
        "node-id": id,
        "cluster-id": "AAAAAAAAAAAAAAAAAAAAAQ",
        "data-dir": join(directory, `node-${id}`),
        "journal-file-bytes": 1_048_576,
        listener: listeners[at]!,
        "cluster-listener": clusterListeners[at]!,
        "controller-quorum-voters": clusterListeners.map((address, voter) => `${nodeIds[voter]}@${address}`).join(","),
        "access-control": "enforce",
        "super-users": "User:admin",
        "super-user-password-file": passwordFile,
        "sqs-listener": gateways[at]!.sqs,
        "amqp-listener": gateways[at]!.amqp,
      }),
  );
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.stop("SIGKILL")));
    rmSync(directory, { recursive: true, force: true });
  });
  return { directory, bootstrap: listeners.join(","), nodes, gateways };
}
