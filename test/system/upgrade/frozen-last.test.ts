// The frozen data of the last release, which every CI run opens.

import { testFrozenData } from "./frozen/open.ts";
import { lastRelease } from "./release.ts";

testFrozenData(lastRelease);
