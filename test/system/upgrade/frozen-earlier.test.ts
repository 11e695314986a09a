// The frozen data of the releases before the last one.

import { testFrozenData } from "./frozen/open.ts";
import { releases } from "./release.ts";

for (const release of releases.slice(0, -1)) testFrozenData(release);
