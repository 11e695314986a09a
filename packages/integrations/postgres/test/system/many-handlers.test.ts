// 2,000 generated handlers: 200 for each library.

import { testHandlers } from "../handlers/suite.ts";
import { pgliteLibrary, serverLibraries } from "../libraries/libraries.ts";
import { prismaLibraries } from "../libraries/prisma.ts";

await testHandlers([...serverLibraries, pgliteLibrary, ...prismaLibraries], "31-230");
