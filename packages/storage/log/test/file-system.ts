// Lets VARVE_TEST_FILE_SYSTEM choose the simulated file system of the storage tests.

import { type FileSystem, fileSystems } from "@varve/sim";

export const fileSystem = (process.env.VARVE_TEST_FILE_SYSTEM ?? "posix") as FileSystem;

if (!fileSystems.includes(fileSystem))
  throw new Error(`VARVE_TEST_FILE_SYSTEM is ${fileSystem}; choose from ${fileSystems.join(", ")}`);
