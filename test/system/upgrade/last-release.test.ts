// The rolling upgrade from the latest release, which every CI run makes.

import { level6ReleaseCommit } from "./release.ts";
import { testSecuredUpgrade } from "./rolling-secured.ts";

testSecuredUpgrade(6, level6ReleaseCommit);
