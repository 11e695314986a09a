// Creates a node's access control, and keeps it in step with the committed metadata.

import { emptyImage, type MetadataImage } from "@varve/metadata";
import { type Acl, ClusterError, invariant, type ServerConfig } from "@varve/model";
import type { Hashing } from "@varve/runtime";
import { AccessControl } from "@varve/security";
import type { ServerPorts } from "./server-ports.ts";

export function hashingOf({ security }: ServerPorts): Hashing {
  const disabled = (): never => {
    throw new ClusterError("SECURITY_DISABLED", "this broker runs with access.control=off");
  };
  const ciphers = { keyPair: disabled, seal: disabled, unseal: disabled };
  return security?.hashing ?? { hash: disabled, hmac: disabled, pbkdf2: disabled, equal: disabled, ...ciphers };
}

export function createAccessControl(config: ServerConfig, ports: ServerPorts): AccessControl {
  const { security, logger } = ports;
  invariant(config["access.control"] === "off" || security !== undefined, "access.control needs the security ports");
  invariant(config["tls.cert.file"] === "" || security?.tls !== undefined, "tls.cert.file needs the TLS ports");
  if (config["access.control"] === "permissive")
    logger.warn("access.control is permissive: anonymous clients are served, and ACLs are not enforced");
  if (security?.tls !== undefined && !config["tls.required"])
    logger.warn("tls.required is false: plaintext clients and nodes are accepted");
  const auditLogger = security?.auditLogger ?? logger;
  return new AccessControl({
    ...ports,
    config,
    hashing: hashingOf(ports),
    auditLogger,
    verifyToken: security?.verifyToken,
  });
}

/** Returns a listener that updates the node's access control from each committed metadata image. */
export function followAccess(access: AccessControl): (image: MetadataImage) => void {
  // Not the whole image, whose topics would stay in memory until the next change of access.
  let before: Pick<MetadataImage, "users" | "acls" | "quotas"> = emptyImage;
  return (image) => {
    // No client API reveals the quorum id, and it exists before any user does.
    const { users, acls, quotas, quorumId: clusterSecret = "" } = image;
    if (users === before.users && acls === before.acls && quotas === before.quotas) return;
    const addedAcls: Acl[] = [];
    const removedAcls: Acl[] = [];
    // An ACL's key holds all its fields, so a "changed" entry is an equal one from a snapshot.
    for (const change of acls.changesSince(before.acls)) {
      if (change.kind === "added") addedAcls.push(change.after);
      else if (change.kind === "removed") removedAcls.push(change.before);
    }
    const changedUsers = new Set<string>();
    const addedUsers: string[] = [];
    for (const change of users.changesSince(before.users)) {
      if (change.kind === "added") addedUsers.push(change.after.name);
      else changedUsers.add(change.before.name);
    }
    before = { users, acls, quotas };
    access.update({ users, quotas, clusterSecret, addedAcls, removedAcls, addedUsers, changedUsers });
  };
}
