// The last release as an oracle, for the pages of its manual that oracle.test.ts leaves out.

import { test } from "vitest";
import { mainPages, releasedPages, testReleasedPages } from "./oracle/manual.ts";
import { useSides } from "./oracle/sides.ts";
import { lastRelease } from "./release.ts";

const pages = releasedPages().filter((page) => !mainPages.includes(page));
if (pages.length > 0) testReleasedPages(useSides(), pages);
else test.skip(`commit ${lastRelease.commit} is not in this clone; run git fetch --unshallow`);
