// Runs the examples of each feature's guide. Select a page with `-t docs/jobs.md`.

import { pages } from "./programs.ts";
import { isSecondaryPage, testPages } from "./run-pages.ts";

testPages(pages.filter((page) => !isSecondaryPage(page)));
