// Runs the examples of the pages that run.test.ts leaves to the slow tier.

import { pages } from "./programs.ts";
import { isSecondaryPage, testPages } from "./run-pages.ts";

testPages(pages.filter(isSecondaryPage));
