// The rolling upgrade from the latest release, which every CI run makes.

import { level7ReleaseCommit } from "./release.ts";
import { testSecuredUpgrade } from "./rolling-secured.ts";

testSecuredUpgrade(7, level7ReleaseCommit);
