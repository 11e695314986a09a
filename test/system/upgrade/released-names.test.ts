// The public names of the latest release, which every CI run checks. They include those of the earlier ones.

import { lastRelease } from "./release.ts";
import { testReleasedNames } from "./released-names.ts";

testReleasedNames(lastRelease.version, lastRelease.commit);
