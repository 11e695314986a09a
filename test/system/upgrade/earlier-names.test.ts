// The public names of the releases before the latest one.

import {
  level4ReleaseCommit,
  level5ReleaseCommit,
  level6ReleaseCommit,
  level7ReleaseCommit,
  releaseCommit,
} from "./release.ts";
import { testReleasedNames } from "./released-names.ts";

testReleasedNames("0.1.0", releaseCommit, { hasRoutes: false });
testReleasedNames("0.2.0", level4ReleaseCommit);
testReleasedNames("0.3.0", level5ReleaseCommit);
testReleasedNames("the release at level 6", level6ReleaseCommit);
testReleasedNames("0.4.0", level7ReleaseCommit);
