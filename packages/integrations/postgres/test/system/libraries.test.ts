// Sinks, `once` and the outbox through each real library.

import { serverLibraries } from "../libraries/libraries.ts";
import { prismaLibraries } from "../libraries/prisma.ts";
import { testLibraries } from "../libraries/suite.ts";

await testLibraries([...serverLibraries, ...prismaLibraries]);
