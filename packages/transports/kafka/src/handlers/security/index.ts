// The handlers that administer ACLs, users and quotas.

import type { Handler } from "../../handler.ts";
import { alterClientQuotas } from "./alter-client-quotas.ts";
import { alterUserScramCredentials } from "./alter-user-scram-credentials.ts";
import { createAcls } from "./create-acls.ts";
import { deleteAcls } from "./delete-acls.ts";
import { describeAcls } from "./describe-acls.ts";
import { describeClientQuotas } from "./describe-client-quotas.ts";
import { describeUserScramCredentials } from "./describe-user-scram-credentials.ts";

export const securityHandlers: readonly Handler[] = [
  describeAcls,
  createAcls,
  deleteAcls,
  describeUserScramCredentials,
  alterUserScramCredentials,
  describeClientQuotas,
  alterClientQuotas,
];
