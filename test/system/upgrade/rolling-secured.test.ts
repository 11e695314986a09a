// Rolling upgrades with access control from the releases before the latest one.

import { level4ReleaseCommit, level5ReleaseCommit, level6ReleaseCommit, level7ReleaseCommit } from "./release.ts";
import { testSecuredUpgrade } from "./rolling-secured.ts";

testSecuredUpgrade(4, level4ReleaseCommit, {
  keptDefaults: {
    "group.share.lock.expiry": "count",
    "kafka.list.internal.topics": "false",
    "log.retention.strict": "true",
  },
});
testSecuredUpgrade(5, level5ReleaseCommit, { hasGateways: true });
testSecuredUpgrade(6, level6ReleaseCommit);
testSecuredUpgrade(7, level7ReleaseCommit);
