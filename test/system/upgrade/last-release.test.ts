// The rolling upgrade from the latest release, which every CI run makes.

import { lastRelease } from "./release.ts";
import { testSecuredUpgrade } from "./rolling-secured.ts";

testSecuredUpgrade(lastRelease.featureLevel, lastRelease.commit);
