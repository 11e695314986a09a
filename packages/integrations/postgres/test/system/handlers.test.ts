// A few generated handlers for each library that is installed with the package.

import { testHandlers } from "../handlers/suite.ts";
import { pgliteLibrary, serverLibraries } from "../libraries/libraries.ts";

await testHandlers([...serverLibraries, pgliteLibrary], "1-30");
