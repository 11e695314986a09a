// The public names of the latest release, which every CI run checks. They include those of the earlier ones.

import { level7ReleaseCommit } from "./release.ts";
import { testReleasedNames } from "./released-names.ts";

testReleasedNames("0.4.0", level7ReleaseCommit);
