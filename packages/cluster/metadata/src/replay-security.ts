// Applies the records of users, ACLs and quotas to an image.

import { aclKey, describeAcl, featureLevels, invariant, quotaEntityKey, quotaKeys } from "@varve/model";
import type { MetadataImage } from "./image.ts";
import type { SecurityRecord } from "./record.ts";

/**
 * Applies a record about a user, ACL or quota to an image.
 * @throws {InvariantError} if `record` is inconsistent with `image`.
 */
export function replaySecurity(image: MetadataImage, record: SecurityRecord): MetadataImage {
  const { featureLevel, users, acls, quotas } = image;
  invariant(featureLevel >= featureLevels.security, () => `${record.kind} record at feature level ${featureLevel}`);
  switch (record.kind) {
    case "user": {
      const { name, userId, accessKeys } = record.user;
      invariant(
        accessKeys === undefined || featureLevel >= featureLevels.accessKeys,
        () => `access keys at feature level ${featureLevel}`,
      );
      invariant((users.get(name)?.userId ?? userId) === userId, () => `user ${name} changes its id`);
      return { ...image, users: users.set(name, record.user) };
    }
    case "remove-user":
      invariant(users.has(record.name), () => `user ${record.name} cannot be removed: it does not exist`);
      return { ...image, users: users.delete(record.name) };
    case "acl": {
      const isAllowed = record.acl.keyPrefix === undefined || featureLevel >= featureLevels.protocolGateways;
      invariant(isAllowed, () => `ACL with a key prefix at feature level ${featureLevel}`);
      const after = acls.set(aclKey(record.acl), record.acl);
      invariant(after.size > acls.size, () => `the ACL "${describeAcl(record.acl)}" exists already`);
      return { ...image, acls: after };
    }
    case "remove-acl": {
      const after = acls.delete(aclKey(record.acl));
      invariant(after !== acls, () => `the ACL "${describeAcl(record.acl)}" cannot be removed: it does not exist`);
      return { ...image, acls: after };
    }
    case "quota": {
      const { clientId, values } = record;
      const isAllowed = clientId === undefined || featureLevel >= featureLevels.clientQuotas;
      invariant(isAllowed, () => `quota for a client id at feature level ${featureLevel}`);
      const entity = quotaEntityKey(record);
      return {
        ...image,
        quotas: quotaKeys.some((key) => values[key] !== undefined) ? quotas.set(entity, values) : quotas.delete(entity),
      };
    }
  }
}
